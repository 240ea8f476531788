//! Finds the hosts outside this machine and private networks to which clients would send requests.

use std::net::IpAddr;

use percent_encoding::percent_decode_str;

use super::{System, UrlParts};
use crate::placeholder::fill;

impl System {
    /// Hosts to which clients would send requests, and that are neither this machine nor on a private network. They may
    /// be production systems, so the user must allow them explicitly.
    pub fn public_hosts(&self) -> Vec<String> {
        // Without addresses, Wrack starts the members on this machine.
        let own = ["127.0.0.1".to_owned()];
        let addresses = if self.addresses.is_empty() { &own[..] } else { &self.addresses };
        let filled = self.urls().into_iter().flat_map(|url| {
            let is_address = |name: &str| {
                matches!(name, "address" | "advertised" | "first")
                    || self.kinds.iter().any(|kind| kind.name == name)
            };
            let address = move |address: &String, name: &str| match name {
                // Without a value, it would look like the name of a host.
                "host" if self.addresses.is_empty() => Some(address.clone()),
                name => is_address(name).then(|| address.clone()),
            };
            let fill = move |one| fill(&url, &|name| address(one, name), &|_| vec![]);
            addresses.iter().map(fill)
        });
        let hosts = filled.flat_map(|url| hosts_of(&self.secrets.reveal(&url)));
        let proxies = self.proxies.iter().flatten();
        let proxied = proxies.flat_map(|proxy| proxy.target.iter().chain([&proxy.at]));
        let given = addresses.iter().chain(proxied);
        let hosts = hosts.chain(given.map(|address| host_of(address).to_owned()));
        let mut public: Vec<String> = hosts.filter(|host| !is_near(host)).collect();
        public.sort();
        public.dedup();
        public
    }
}

/// All hosts that a client may choose for a URL: those of a list, and those of the parameters `host` and `hostaddr`.
fn hosts_of(url: &str) -> Vec<String> {
    let UrlParts { protocol, address, rest, .. } = UrlParts::new(url);
    let query = rest.split_once('?').map_or("", |(_, query)| query);
    let before_path = |text: &'_ str| text.split(['/', '#']).next().unwrap_or_default().to_owned();
    let mut lists = vec![address.to_owned()];
    // PostgreSQL's client ends the user at the first `@` of the whole URL, and others end it before the path.
    if protocol.starts_with("postgres") {
        let behind = rest.split_once('@').and_then(|(_, rest)| rest.split('?').next());
        lists.extend(behind.map(before_path));
        lists.retain(|list| !list.is_empty());
    }
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let parameters = query.split('&').filter_map(|parameter| parameter.split_once('='));
    let named = parameters.filter(|(name, _)| matches!(&*decoded(name), "host" | "hostaddr"));
    lists.extend(named.map(|(_, list)| list.to_owned()));
    let lists: Vec<String> = lists.iter().map(|list| decoded(list)).collect();
    // A path is a socket of this machine.
    let hosts = lists.iter().flat_map(|list| list.split(',')).filter(|host| !host.starts_with('/'));
    hosts.map(|host| host_of(host).to_owned()).collect()
}

/// The host of a URL or an address, without its port.
fn host_of(url: &str) -> &str {
    let host = UrlParts::new(url).address;
    if let Some((inside, _)) = host.strip_prefix('[').and_then(|host| host.split_once(']')) {
        return inside;
    }
    match host.split_once(':') {
        Some((name, port)) if !port.contains(':') => name,
        _ => host,
    }
}

/// Whether a host is this machine or on a private network. Of names, only `localhost` counts.
pub fn is_near(host: &str) -> bool {
    match host.parse::<IpAddr>() {
        Ok(IpAddr::V4(address)) => address.is_loopback() || address.is_private(),
        Ok(IpAddr::V6(address)) => address.is_loopback() || address.is_unique_local(),
        Err(_) => host == "localhost",
    }
}

#[cfg(test)]
mod tests {
    use super::{host_of, hosts_of, is_near};

    #[test]
    fn every_host_that_a_client_could_choose_is_found() {
        let check = |url: &str, expected: &[&str]| {
            let mut hosts = hosts_of(url);
            hosts.sort();
            hosts.dedup();
            assert_eq!(hosts, expected, "{url}");
        };
        check("postgresql://u@10.0.0.1:5432,db.example.com/x", &["10.0.0.1", "db.example.com"]);
        check("postgresql://u@10.0.0.1/x?hostaddr=203.0.113.9", &["10.0.0.1", "203.0.113.9"]);
        check("postgresql:///x?user=u&h%6fst=a.example,b.example", &["a.example", "b.example"]);
        check("postgresql://u@%2Fvar%2Frun/x", &[]);
        check("postgresql://10.0.0.1/a@db.example.com/x", &["10.0.0.1", "db.example.com"]);
        check("mysql://u:p@[::1]:3306/x", &["::1"]);
    }

    #[test]
    fn only_this_machine_and_private_networks_are_near() {
        let check = |url: &str, host: &str, expected: bool| {
            assert_eq!(host_of(url), host);
            assert_eq!(is_near(host), expected, "{host}");
        };
        check("http://127.0.0.1:8080/kv", "127.0.0.1", true);
        check("localhost:8080", "localhost", true);
        check("http://192.168.1.7", "192.168.1.7", true);
        check("http://[::1]:80/", "::1", true);
        check("http://127.0.0.1@example.com/", "example.com", false);
        check("http://localhost.example.com:80", "localhost.example.com", false);
        check("http://169.254.1.1/", "169.254.1.1", false);
        check("http://203.0.113.9:8080/", "203.0.113.9", false);
        check("http://[2001:db8::1]:80/", "2001:db8::1", false);
    }

    #[test]
    fn members_and_targets_of_proxies_need_permission() {
        let text = r#"
[system]
members = { n1 = "127.0.0.1:8080", n2 = "192.168.1.7:8080" }
proxies = [{ at = "127.0.0.1:9012", to = "n2", target = "203.0.113.9:2380" }]
[system.client]
url = "http://{address}"
read = { request = "GET /" }
write = { url = "postgresql://{first}/db", request = "select 1" }
"#;
        let check = |text: &str, expected: &[&str]| {
            let system = crate::read_system("a.toml", text, &crate::testing::catalogue()).unwrap();
            assert_eq!(system.public_hosts(), expected);
        };
        check(text, &["203.0.113.9"]);
        check(&text.replace("192.168.1.7", "db.example.com"), &["203.0.113.9", "db.example.com"]);
        check(&text.replace("203.0.113.9", "10.0.0.1"), &[]);
    }
}
