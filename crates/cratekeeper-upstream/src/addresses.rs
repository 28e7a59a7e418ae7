//! Decides which IP addresses are public. A redirect or a `dl` must not lead into the operator's network, except to hosts that the
//! operator has configured.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use cratekeeper_base::resolve_host;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use url::{Host, Url};

use crate::fault::Cause;

/// The name of a host without public addresses.
#[derive(Debug, thiserror::Error)]
#[error("{0} has no public address")]
pub(crate) struct NotPublic(pub(crate) String);

/// Resolves the names of hosts that the operator has configured.
pub struct ConfiguredResolver;

impl Resolve for ConfiguredResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(
            async move { Ok(Box::new(resolve_host(name.as_str()).await?.into_iter()) as Addrs) },
        )
    }
}

/// Resolves names, but returns only public addresses. Every new connection uses it, so a host cannot pass a check with one address
/// and then receive the request at another.
pub(crate) struct PublicResolver;

impl Resolve for PublicResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(resolve(name))
    }
}

async fn resolve(name: Name) -> Result<Addrs, Cause> {
    let found = resolve_host(name.as_str()).await?.into_iter();
    let public = public_only(name.as_str(), found)?;
    Ok(Box::new(public.into_iter()))
}

fn public_only(
    host: &str,
    found: impl Iterator<Item = SocketAddr>,
) -> Result<Vec<SocketAddr>, NotPublic> {
    let public: Vec<SocketAddr> = found.filter(|address| is_public(address.ip())).collect();
    if public.is_empty() {
        return Err(NotPublic(host.to_owned()));
    }
    Ok(public)
}

/// Returns whether the URL contains an address that is not public. Such a URL needs no resolver, so [`PublicResolver`] never sees it.
pub(crate) fn names_private_address(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => !is_public_v4(address),
        Some(Host::Ipv6(address)) => !is_public_v6(address),
        Some(Host::Domain(_)) | None => false,
    }
}

/// Domains that exist only in private networks, from RFC 6762 and RFC 8375, and the one that Kubernetes gives to services.
const INTERNAL_DOMAINS: [&str; 10] = [
    ".corp",
    ".home",
    ".home.arpa",
    ".internal",
    ".intranet",
    ".lan",
    ".local",
    ".localhost",
    ".private",
    ".svc",
];

/// Returns whether the host has a name that only a private network can have.
pub(crate) fn is_internal_name(url: &Url) -> bool {
    let Some(Host::Domain(name)) = url.host() else {
        return false;
    };
    let name = name.trim_end_matches('.');
    !name.contains('.') || INTERNAL_DOMAINS.iter().any(|domain| name.ends_with(domain))
}

/// Returns whether an address belongs to the Internet.
pub fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

/// Follows IANA's registry of special-purpose addresses.
fn is_public_v4(address: Ipv4Addr) -> bool {
    let special = matches!(
        address.octets(),
        // Unspecified, loopback, multicast and reserved addresses.
        [0 | 127 | 224..=255, ..]
            // Private networks, and the shared addresses of Internet providers.
            | [10, ..] | [172, 16..=31, ..] | [192, 168, ..] | [100, 64..=127, ..]
            // Link-local addresses, which include the metadata services of clouds.
            | [169, 254, ..]
            // Protocol assignments, relays, benchmarks and documentation.
            | [192, 0, 0 | 2, _] | [192, 88, 99, _] | [198, 18 | 19, ..] | [198, 51, 100, _] | [203, 0, 113, _]
    );
    !special
}

/// Follows the same registry. An address that contains an IPv4 address is as public as that one.
fn is_public_v6(address: Ipv6Addr) -> bool {
    if let Some(mapped) = address.to_ipv4_mapped() {
        return is_public_v4(mapped);
    }
    match address.segments() {
        // NAT64: in networks without IPv4, every IPv4 host has such an address.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] => {
            is_public_v4(Ipv4Addr::from((u32::from(high) << 16) | u32::from(low)))
        }
        // Protocol assignments, 6to4 and documentation.
        [0x2001, 0..=0x1ff | 0xdb8, ..] | [0x2002, ..] | [0x3fff, 0..=0xfff, ..] => false,
        // Only 2000::/3 is assigned to public networks.
        [first, ..] => (0x2000..=0x3fff).contains(&first),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PUBLIC: [&str; 9] = [
        "1.1.1.1",
        "100.63.255.255",
        "172.32.0.1",
        "192.0.1.1",
        "223.255.255.255",
        "::ffff:1.1.1.1",
        "64:ff9b::1.1.1.1",
        "2001:4860:4860::8888",
        "2606:4700::1111",
    ];

    const NOT_PUBLIC: [&str; 38] = [
        "0.0.0.0",
        "0.1.2.3",
        "10.0.0.1",
        "100.64.0.1",
        "100.127.255.255",
        "127.0.0.1",
        "127.255.255.254",
        "169.254.169.254",
        "172.16.0.1",
        "172.31.255.255",
        "192.0.0.1",
        "192.0.2.1",
        "192.88.99.1",
        "192.168.1.1",
        "198.18.0.1",
        "198.19.255.255",
        "198.51.100.1",
        "203.0.113.1",
        "224.0.0.1",
        "240.0.0.1",
        "255.255.255.255",
        "::",
        "::1",
        "::127.0.0.1",
        "::ffff:127.0.0.1",
        "::ffff:10.0.0.1",
        "::ffff:169.254.169.254",
        "64:ff9b::10.0.0.1",
        "64:ff9b:1::1.1.1.1",
        "100::1",
        "2001::1",
        "2001:db8::1",
        "2002:a00:1::1",
        "3fff::1",
        "fc00::1",
        "fd00:ec2::254",
        "fe80::1",
        "ff02::1",
    ];

    #[test]
    fn private_and_special_addresses_are_not_public() {
        for address in PUBLIC {
            assert!(is_public(address.parse().unwrap()), "{address}");
        }
        for address in NOT_PUBLIC {
            assert!(!is_public(address.parse().unwrap()), "{address}");
        }
    }

    #[test]
    fn names_resolve_only_to_public_addresses() {
        let resolved = |addresses: &[&str]| {
            let found =
                addresses.iter().map(|address| SocketAddr::new(address.parse().unwrap(), 0));
            let public = public_only("example.test", found).map_err(|error| error.to_string())?;
            Ok::<_, String>(
                public.iter().map(|address| address.ip().to_string()).collect::<Vec<_>>(),
            )
        };
        assert_eq!(resolved(&["fd00::1", "1.1.1.1", "10.0.0.1"]), Ok(vec!["1.1.1.1".to_owned()]));
        let refused = Err("example.test has no public address".to_owned());
        assert_eq!(resolved(&["127.0.0.1", "::1"]), refused);
        assert_eq!(resolved(&[]), refused);
    }

    #[test]
    fn private_addresses_in_urls_are_found_in_any_spelling() {
        let private = |url: &str| names_private_address(&Url::parse(url).unwrap());
        for url in [
            "http://127.0.0.1/",
            "http://127.1:8080/",
            "http://2130706433/",
            "http://0x7f.0.0.1/",
            "http://0177.0.0.1/",
            "http://127.0.0.1./",
            "http://[::1]/",
            "http://[::ffff:7f00:1]/",
            "https://user@169.254.169.254/",
        ] {
            assert!(private(url), "{url}");
        }
        assert!(!private("https://1.1.1.1/"));
        assert!(!private("https://crates.example.com/127.0.0.1"));
    }
}
