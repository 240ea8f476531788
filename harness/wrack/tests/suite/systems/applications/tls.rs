//! Providers over HTTPS, their idempotency keys, and the virtual date.

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, Shop};

/// It has signed itself, for the years 2030 to 2059.
const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----
MIIBKTCBzwIUO4jpvph96gjZwBiiy74xBhHNNMcwCgYIKoZIzj0EAwIwFjEUMBIG
A1UEAwwLb2YtdGhlLXRlYW0wIBcNMzAwMzA0MDUwNjA3WhgPMjA2MDAxMDEwMDAw
MDBaMBYxFDASBgNVBAMMC29mLXRoZS10ZWFtMFkwEwYHKoZIzj0CAQYIKoZIzj0D
AQcDQgAEQtpx1K+y1ptI+GIHcL2zHnV47v4abMqd1BffZBM8amaOVbkHzxLazCvv
J7P10GZxYVXdXQ9IEjvUdCN9y8nzWDAKBggqhkjOPQQDAgNJADBGAiEAwnYsPZk7
qYVVepgt+h9szKsPnknoVx1okGr1VfQpiG4CIQCruEvdg2pOPUN0rd9ZagQxJhlU
5mOGQ/EmMdD+WiBTGg==
-----END CERTIFICATE-----
";
const WEB: &str = "
[system.client]
to = 'web'
url = 'http://{address}:8080'
timeout = '5s'
order = { request = 'POST /orders' }
[system.kinds.web]
nodes = 1
";
const CHARGES: &str = "command = 'python3 -S {here}/charges.py'
environment = { PYTHONPATH = '{here}', BUNDLE = '{here}/certifi/cacert.pem' }
[system.kinds.pay]
provides = 'https://api.pay.example'
idempotency_key = 'header.Absent'
[[system.invariant]]
name = 'no order is charged twice'
url = 'https://api.pay.example'
request = 'GET /wrack/calls?repeated=order'
[[fault]]
kind = 'http-failure'
target = 'pay'
action = 'lose'
share = '100%'
at = '300ms'
for = '500ms'
";

#[test]
#[ignore = "slow"]
fn a_provider_serves_https_under_faults_and_finds_keys_where_it_is_told() {
    let Some(shop) = Shop::new("own", &format!("{WEB}{CHARGES}")) else { return };
    shop.write("charges.py", include_str!("charges.py"));
    shop.write("certifi/cacert.pem", CERTIFICATE);
    shop.expect(
        RUN,
        1,
        &["cause: pay received the same request", "deterministic: a rerun matched"],
    );
    for (old, new, key) in [
        ("header.Absent", "header.Once", "h0"),
        ("header.Once", "query.once", "q0"),
        ("query.once", "body.meta.once", "b0"),
    ] {
        shop.edit(old, new).expect(RUN, 0, &[]);
        let log = shop.log("pay");
        assert!(
            log.contains(&format!("the key {key}")) && log.contains("is not executed"),
            "{log}"
        );
    }
    assert_eq!(shop.read("certifi/cacert.pem"), CERTIFICATE);
    shop.edit("PYTHONPATH", "UNUSED").expect(RUN, 2, &["a TLS handshake has failed"]);
    shop.edit("body.meta.once", "once").expect(RUN, 65, &["not a part of a request"]);
}

#[test]
#[ignore = "slow"]
fn a_failed_start_names_the_certificate_that_is_not_valid_at_the_date() {
    if lacks(&[Need::OpenSsl]) {
        return;
    }
    let command =
        "command = 'sh -c \"openssl verify -CAfile $0 $0 && exec SHOP serve\" {here}/team'";
    let text = format!("# date\n{WEB}{command}").replace("orders'", "orders', body = '{}'");
    let invariant = "[[system.invariant]]\nname = 'n'\nrequest = 'GET /refunded-twice'";
    let Some(shop) = Shop::new("own", &format!("{text}\n{invariant}")) else { return };
    shop.write("team", CERTIFICATE);
    let date = "date = \"2030-03-04T05:06:07Z\"";
    shop.expect(RUN, 2, &["team is not yet valid", "starts at 2025-01-01T00:00:00Z", date]);
    shop.edit("# date", date).expect(RUN, 0, &[]);
    assert!(shop.read(&format!("{RESULT}/result.json")).contains("2030-03-04T05:06:07Z"));
    shop.edit(date, "date = 2061-01-01").expect(
        "run ./case.toml --rehearse",
        2,
        &["expired at 2060"],
    );
    shop.edit("2061-01-01", "'today'").expect(RUN, 65, &["expected a date"]);
}
