//! Describes a failed request for operators, with a remedy and without secrets.

use cratekeeper_api::UpstreamFailure;
use cratekeeper_base::now_ms;
use cratekeeper_base::with_causes;
use cratekeeper_domain::Timestamp;
use cratekeeper_upstream::Fault;

/// Maximum length of each text. Upstreams and clients choose parts of them.
const TEXT_CHARS_MAX: usize = 400;

pub(crate) const CHECK_ANSWERS: &str = "Check the upstream's `index`, and whether a proxy or a firewall answers in its place. If both are right, tell the upstream's operator.";
const CHECK_NETWORK: &str = "Check whether this node can reach the upstream. Behind a company proxy, set HTTPS_PROXY or the upstream's `proxy`, and `node.ca_file`. Builds still get what is cached.";
const WAIT: &str = "Wait until the rate limit ends. With an account in the upstream's `token_file`, it is often higher.";

/// Describes a failure that has just happened.
pub(crate) fn failure(subject: Option<&str>, reason: &str, remedy: &str) -> UpstreamFailure {
    UpstreamFailure {
        time: Timestamp(now_ms()).whole_seconds(),
        subject: subject.map(printable),
        reason: printable(reason),
        remedy: printable(remedy),
    }
}

/// Returns `None` if the fault is a valid answer: clients ask for many names that do not exist.
pub(crate) fn of_fault(subject: &str, fault: &Fault) -> Option<UpstreamFailure> {
    let described = |reason: &str, remedy: &str| Some(failure(Some(subject), reason, remedy));
    match fault {
        Fault::Missing | Fault::TakenDown(_) => None,
        Fault::Unavailable { cause, .. } if fault.is_throttled() => {
            described(&cause.to_string(), WAIT)
        }
        Fault::Unavailable { .. } => described(&with_causes(fault), CHECK_NETWORK),
        // Advice is the second sentence of an error.
        Fault::Unusable(text) => match text.split_once(". ") {
            Some((reason, advice)) => described(reason, &format!("{advice}.")),
            None => described(text, CHECK_ANSWERS),
        },
    }
}

/// Returns one short line, in which each URL has only its scheme and host. Any other part can contain a password or a signature.
fn printable(text: &str) -> String {
    let words: Vec<String> = text.split_whitespace().map(without_secrets).collect();
    let line = words.join(" ");
    let visible = line.chars().filter(|it| !it.is_control());
    visible.take(TEXT_CHARS_MAX).collect()
}

fn without_secrets(word: &str) -> String {
    let Some((scheme, rest)) = word.split_once("://") else {
        return word.to_owned();
    };
    let (url, punctuation) = rest.split_at(rest.trim_end_matches([')', ',', ':', '.', '`']).len());
    let authority = url.split(['/', '?', '#']).next().unwrap_or_default();
    let host = authority.rsplit('@').next().unwrap_or_default();
    format!("{scheme}://{host}{punctuation}")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn advice_in_a_fault_becomes_the_remedy() {
        let text = "the upstream uses http://10.0.0.5:8081, which is not allowed. To allow it, add it to the upstream's `hosts`";
        let described = of_fault("six", &Fault::Unusable(text.to_owned())).unwrap();
        insta::assert_snapshot!(described.reason, @"the upstream uses http://10.0.0.5:8081, which is not allowed");
        insta::assert_snapshot!(described.remedy, @"To allow it, add it to the upstream's `hosts`.");
        assert_eq!(of_fault("six", &Fault::Missing), None);
    }

    #[test]
    fn a_failure_contains_no_secret_of_a_url() {
        let fault = Fault::Unavailable {
            retry_after: Duration::ZERO,
            cause: "error for url (https://me:secret@files.example.com/secret/a?key=secret): reset"
                .into(),
        };
        let described = of_fault("six", &fault).unwrap();
        insta::assert_snapshot!(described.reason, @"the upstream does not answer: error for url (https://files.example.com): reset");
    }

    #[test]
    fn each_text_is_one_short_line() {
        assert_eq!(printable("one\r\ntwo \u{1b}[2J"), "one two [2J");
        assert_eq!(printable(&"ä".repeat(1000)).chars().count(), TEXT_CHARS_MAX);
    }
}
