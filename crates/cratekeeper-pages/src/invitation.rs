//! `/invitation`: an invited person gets the first token.

use maud::html;

use crate::Frame;
use crate::words::sentence;

/// The page to which the link leads. The script copies the invitation from the address. Without it, visitors paste the link.
#[derive(Debug)]
pub struct InvitationPage<'a> {
    /// Why the invitation was not accepted.
    pub message: Option<&'a str>,
    /// What the visitor has sent before.
    pub invitation: &'a str,
    /// Random text. With the same one, the form creates the same token.
    pub form_id: &'a str,
}

impl InvitationPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            section.card.entrance data-site=(frame.public_url) {
                h1 { "Welcome to " (frame.registry) }
                p { "You are invited to this package registry. The next page shows your token, and how to set up the tools that you use." }
                @if let Some(visitor) = frame.visitor {
                    p.notice {
                        "You are signed in as " (visitor.login) ". This link works only once, so do not use it if you have sent it to someone else."
                    }
                }
                @if let Some(message) = self.message { p.notice.bad role="alert" { (sentence(message)) } }
                form.stack method="post" action="/invitation" {
                    input type="hidden" name="form" value=(self.form_id);
                    label {
                        "Invitation"
                        input name="invitation" value=(self.invitation) required autocomplete="off" autocapitalize="none" spellcheck="false";
                        small { "Paste the whole link that you got." }
                    }
                    button.main { "Accept the invitation" }
                }
            }
        };
        frame.document("Invitation", &content)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_invitation_can_be_sent_again() {
        let page = InvitationPage {
            message: Some("this invitation expired"),
            invitation: "\"><b>",
            form_id: "0123",
        };
        let html = page.render(&Frame::EXAMPLE);
        for part in [
            "This invitation expired.",
            r#"name="invitation" value="&quot;&gt;&lt;b&gt;""#,
            r#"name="form" value="0123""#,
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
    }
}
