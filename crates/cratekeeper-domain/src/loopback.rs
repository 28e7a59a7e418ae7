//! Recognizes URLs of this machine, which need neither encryption nor a proxy.

use url::{Host, Url};

/// Returns whether the host is `localhost` or a loopback address.
pub fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        Some(Host::Domain(name)) => name == "localhost",
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_only_begins_like_this_machine_is_remote() {
        let check = |host: &str| is_loopback(&Url::parse(&format!("http://{host}")).unwrap());
        assert_eq!(["localhost:8080", "127.0.0.2", "[::1]"].map(check), [true; 3]);
        assert_eq!(["localhost.example", "127.example", "192.0.2.1"].map(check), [false; 3]);
    }
}
