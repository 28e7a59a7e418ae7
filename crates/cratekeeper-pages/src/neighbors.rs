//! Links between the pages of a long list.

use maud::{Html, html};

/// Addresses of the pages before and after this one.
#[derive(Debug, Default)]
pub struct Neighbors {
    pub before: Option<String>,
    pub after: Option<String>,
    /// A text such as `Page 2 of 3`, if the pages have numbers.
    pub position: Option<String>,
}

impl Neighbors {
    /// Links pages with numbers. `address` is that of every page without its number, such as `/search?q=json&page=`.
    pub fn numbered(address: &str, page: usize, last: usize) -> Neighbors {
        let link = |page: usize| format!("{address}{page}");
        Neighbors {
            // Someone may have opened a page after the last one.
            before: (1 < page).then(|| link(last.min(page - 1))),
            after: (page < last).then(|| link(page + 1)),
            position: (page <= last).then(|| format!("Page {page} of {last}")),
        }
    }

    /// Returns links with these texts, unless this is the only page.
    pub(crate) fn render(&self, before: &str, after: &str) -> Html {
        html! {
            @if self.before.is_some() || self.after.is_some() {
                nav.pages aria-label="Pages" {
                    @if let Some(address) = &self.before { a.button href=(address) { (before) } }
                    @if let Some(position) = &self.position { span { (position) } }
                    @if let Some(address) = &self.after { a.button href=(address) { (after) } }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(page: usize, last: usize) -> String {
        let neighbors = Neighbors::numbered("/search?q=a%26b&page=", page, last);
        neighbors.render("Previous", "Next").into_string()
    }

    #[test]
    fn every_page_leads_to_its_neighbors() {
        let link = |page, text| {
            format!(r#"<a class="button" href="/search?q=a%26b&amp;page={page}">{text}</a>"#)
        };
        let second = [link(1, "Previous"), link(3, "Next")].join("<span>Page 2 of 3</span>");
        assert!(render(2, 3).contains(&second));
        assert!(render(3, 3).contains(&link(2, "Previous")) && !render(3, 3).contains("Next"));
        assert!(render(9, 3).contains(&link(3, "Previous")) && !render(9, 3).contains("<span>"));
        assert_eq!(render(1, 1), "");
    }
}
