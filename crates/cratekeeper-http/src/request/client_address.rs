//! Determines the address of a client: the peer of the connection, or the address that a trusted proxy reports.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use axum::extract::{ConnectInfo, Request};
use http::HeaderMap;
use http::header::FORWARDED;
use ipnet::IpNet;

const X_FORWARDED_FOR: &str = "x-forwarded-for";

/// Address of the client, as far as it can be trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ClientAddress(pub(crate) IpAddr);

impl ClientAddress {
    /// Returns `None` only without a connection, for example in a test of the router alone.
    pub(crate) fn of(request: &Request, trusted: &[IpNet]) -> Option<ClientAddress> {
        let ConnectInfo(peer) = request.extensions().get::<ConnectInfo<SocketAddr>>()?;
        Some(ClientAddress::resolve(*peer, request.headers(), trusted))
    }

    pub(crate) fn resolve(
        peer: SocketAddr,
        headers: &HeaderMap,
        trusted: &[IpNet],
    ) -> ClientAddress {
        let peer = peer.ip().to_canonical();
        ClientAddress(if is_trusted(peer, trusted) {
            find_client(peer, headers, trusted)
        } else {
            peer
        })
    }

    /// Returns the network that belongs to one client: an IPv4 address, or a /64 of IPv6, which is what a home connection has.
    pub(crate) fn network(self) -> IpAddr {
        match self.0 {
            IpAddr::V4(_) => self.0,
            IpAddr::V6(address) => {
                let network = u128::from(address) & !u128::from(u64::MAX);
                IpAddr::V6(Ipv6Addr::from(network))
            }
        }
    }
}

fn is_trusted(address: IpAddr, trusted: &[IpNet]) -> bool {
    trusted.iter().any(|network| network.contains(&address))
}

/// Returns the client's address from the list that proxies add to. Each proxy appends the address of its own client. The list is
/// therefore read from its end, for as long as the writer of an entry is trusted. Anyone could have invented the entries before
/// that.
fn find_client(peer: IpAddr, headers: &HeaderMap, trusted: &[IpNet]) -> IpAddr {
    let mut address = peer;
    for named in named_by_proxies(headers).into_iter().rev() {
        if !is_trusted(address, trusted) {
            break;
        }
        let Some(named) = named else {
            break;
        };
        address = named;
    }
    address
}

/// Returns the reported addresses in order; `None` for an entry without an address (`unknown`). `Forwarded` is used only without
/// `X-Forwarded-For`, because a proxy that writes one header may pass on the other unchanged.
fn named_by_proxies(headers: &HeaderMap) -> Vec<Option<IpAddr>> {
    let words = |name: &str| -> Vec<String> {
        let values = headers.get_all(name).iter();
        values
            .flat_map(|value| value.to_str().unwrap_or("unknown").split(','))
            .map(|word| word.trim().to_owned())
            .collect()
    };
    if headers.contains_key(X_FORWARDED_FOR) {
        let entries = words(X_FORWARDED_FOR);
        return entries.iter().map(|entry| address_in(entry)).collect();
    }
    let entries = words(FORWARDED.as_str());
    entries.iter().map(|entry| forwarded_for(entry)).collect()
}

/// Returns the `for` value of an element of `Forwarded`, such as `for="[2001:db8::1]:4711";proto=https`.
fn forwarded_for(element: &str) -> Option<IpAddr> {
    let pairs = element.split(';').filter_map(|pair| pair.split_once('='));
    let mut named = pairs.filter(|(key, _)| key.trim().eq_ignore_ascii_case("for"));
    let (_, value) = named.next()?;
    address_in(value.trim().trim_matches('"'))
}

/// Parses an address with or without a port, and IPv6 with or without brackets.
fn address_in(text: &str) -> Option<IpAddr> {
    let bare = || text.strip_prefix('[')?.strip_suffix(']')?.parse().ok();
    let address = text.parse::<IpAddr>().ok();
    let address = address.or_else(|| Some(text.parse::<SocketAddr>().ok()?.ip()));
    address.or_else(bare).map(|address: IpAddr| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use http::HeaderValue;

    use super::*;

    fn client(peer: &str, headers: &[(&'static str, &'static str)]) -> String {
        let trusted: Vec<IpNet> =
            ["10.0.0.0/8", "fd00::/8"].map(|network| network.parse().expect("a network")).to_vec();
        let mut request = Request::new(Body::empty());
        let peer = SocketAddr::new(peer.parse().expect("an address"), 1);
        request.extensions_mut().insert(ConnectInfo(peer));
        for (name, value) in headers {
            let value = HeaderValue::from_static(value);
            request.headers_mut().append(*name, value);
        }
        let client = ClientAddress::of(&request, &trusted).expect("there is a connection");
        client.0.to_string()
    }

    #[test]
    fn forwarding_headers_of_untrusted_clients_are_ignored() {
        let headers = [("x-forwarded-for", "1.1.1.1"), ("forwarded", "for=1.1.1.1")];
        assert_eq!(client("192.0.2.1", &headers), "192.0.2.1");
        assert_eq!(client("::ffff:192.0.2.1", &headers), "192.0.2.1");
    }

    #[test]
    fn the_client_is_the_last_untrusted_forwarded_address() {
        for (value, expected) in [
            ("192.0.2.7", "192.0.2.7"),
            // The client itself claimed to be 1.1.1.1.
            ("1.1.1.1, 192.0.2.7", "192.0.2.7"),
            ("1.1.1.1, 192.0.2.7, 10.0.0.3", "192.0.2.7"),
            ("192.0.2.7:4711", "192.0.2.7"),
            ("[2001:db8::1]:4711", "2001:db8::1"),
            ("2001:db8::1", "2001:db8::1"),
            ("10.0.0.3", "10.0.0.3"),
            ("1.1.1.1, nonsense", "10.0.0.2"),
            ("", "10.0.0.2"),
        ] {
            let headers = [("x-forwarded-for", value)];
            assert_eq!(client("10.0.0.2", &headers), expected, "{value}");
        }
        let twice = [("x-forwarded-for", "1.1.1.1"), ("x-forwarded-for", "192.0.2.7")];
        assert_eq!(client("fd00::1", &twice), "192.0.2.7");
    }

    #[test]
    fn the_forwarded_header_is_used_without_x_forwarded_for() {
        for (value, expected) in [
            ("for=192.0.2.7;proto=https", "192.0.2.7"),
            ("proto=https;For=\"[2001:db8::1]:4711\"", "2001:db8::1"),
            ("for=1.1.1.1, for=192.0.2.7", "192.0.2.7"),
            ("for=unknown", "10.0.0.2"),
            ("by=192.0.2.7", "10.0.0.2"),
        ] {
            let headers = [("forwarded", value)];
            assert_eq!(client("10.0.0.2", &headers), expected, "{value}");
        }
        let both = [("forwarded", "for=1.1.1.1"), ("x-forwarded-for", "192.0.2.7")];
        assert_eq!(client("10.0.0.2", &both), "192.0.2.7");
    }

    #[test]
    fn an_ipv6_client_is_identified_by_its_network() {
        let network = |text: &str| ClientAddress(text.parse().expect("an address")).network();
        assert_eq!(network("2001:db8:0:1::7"), network("2001:db8:0:1:ffff::8"));
        assert_ne!(network("2001:db8:0:1::7"), network("2001:db8:0:2::7"));
        assert_ne!(network("192.0.2.1"), network("192.0.2.2"));
    }
}
