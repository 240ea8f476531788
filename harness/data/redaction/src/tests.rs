use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use proptest::prelude::{Strategy, proptest};
use proptest::sample::select;
use serde_json::{Value as Json, json};

use crate::{Aliases, HIDDEN, Redactor, mentions_secret, secrets_of_variable};

const NAMES: &str = "password Password PGPASSWORD MYSQL_PWD Pwd db.pass Jwt__ClientSecret api_key \
    apiKey X-API-Key client_secret token accessToken SECRET_KEY_BASE STRIPE_KEY DB_PASSWORD_2 \
    AccountKey sslpassword X-Amz-Signature session_id";
/// `§` stands for a name, and `¤` for its secret.
const FORMS: &[&str] = &[
    r#"{"§":"¤","order":7}"#,
    r#"{"a": {"§" : "¤"}, "order": 7}"#,
    "{'§': b'¤', 'order': 7}",
    r#"Config { §: Some("¤"), order: 7 }"#,
    r#"{"§"=>"¤"}"#,
    "{User:a §:¤ Order:7}",
    "[('§', '¤'), ('order', '7')]",
    "GET /pay?§=¤&order=7 HTTP/1.1",
    "user%5B§%5D=¤&order=7",
    "§: ¤\r\nOrder: 7",
    "Host=db;§=¤;User Id=a",
    "§=¤;User Id=a",
    "Host=db; § = \"¤\"; Port=7",
    "jdbc:postgresql://db/a?user=a&§=¤ failed",
    "host=db §=¤ port=7",
    "host=db § = '¤' port=7",
    "serve --§ ¤ --port 7",
    "java -Dapp.§=¤ Main",
    "<§>¤</§>",
    "{&quot;§&quot;: &quot;¤&quot;}",
    "the § is ¤, sorry",
    "Authorization: Bearer ¤ was sent",
    "map[Authorization:¤]",
    "Cookie: ¤\nOrder: 7",
    "amqp://user:¤@queue:5672/",
    "open user:¤@tcp(db:3306)/a",
    "jdbc:oracle:thin:user/¤@db",
    "CREATE USER a IDENTIFIED BY '¤'; ALTER ROLE a PASSWORD '¤'",
    "mysqldump -uroot -p¤ shop",
    "mariadb -p'¤' -e 'SELECT 1'",
    "Command '['mysql', '-p¤', 'shop']' failed",
    r#"["redis-cli", "-h", "db", "-a", "¤", "ping"]"#,
    "sshpass -p ¤ ssh -p 22 db",
    "/opt/tools/sqlcmd -U sa -P '¤' -Q go",
    "curl -sf -u ada:¤ http://web/",
    "etcdctl --user=root:¤ get k",
    "curl -H 'X-Partner: ¤' -H 'Accept: application/json' http://web/",
    "rabbitmqctl add_user ada ¤ && true",
    "migrate -p¤ --all",
    "-----BEGIN PRIVATE KEY-----¤-----END PRIVATE KEY-----",
];

fn mask(text: &str) -> String {
    Redactor::default().mask(text)
}

fn name() -> impl Strategy<Value = &'static str> {
    select(Vec::from_iter(NAMES.split(' ')))
}

/// The text within so many documents of JSON.
fn nested(text: &str, depth: usize) -> String {
    (0..depth).fold(text.into(), |text, _| json!({ "message": text, "n": 1 }).to_string())
}

#[test]
fn ordinary_text_stays() {
    for text in [
        r#"{"key":"k0-a81f3c9e77","token":34,"fencing_token":"a81f3c9e77","tokens":[1,2]}"#,
        r#"{"token": "n1-17", "password": null, "token_type": "Bearer", "prompt":"password:","a":1}"#,
        "write with token 1700000000123 rejected: token=33 < 34, session: 0x100000a2b3c0001",
        "Idempotency-Key: 5f0c2a7e-91 KEY=k0a81f CACHE_KEY_PREFIX=shop-v2a PWD=/data",
        "password authentication failed for user \"a\" (using password: YES)",
        "InvalidTokenError: Signature expired at auth::verify (src/password.rs:120:5)",
        "/etc/passwd: not found; http://auth:8080/login?author=J0hn&monkey=a1b2c3",
        "UPDATE locks SET token = token + 1, password = $2 WHERE key = 'k0'",
        "cannot read secret: connection refused\nauthorization: denied for order 7",
        "--- PASS: TestOrders (0.1s) Unexpected token: IDENTIFIER_EXPECTED",
        "user=a password= host=db value=eyJvcmRlciI6NzAwMH0=",
        "mysql -p shop && mkdir -p /data/db1; redis-cli -p 6379 ping | grep -a PONG",
        "docker run -p8080:80 -u 1000:1000 app -parallel=4 -pthread",
        "X-Idempotency-Key: 5f0c2a7e-91 X-Request-Id: 5f0c2a7e-91",
    ] {
        assert_eq!(mask(text), text);
    }
}

#[test]
fn a_value_is_hidden_whole() {
    for (text, masked) in [
        ("a=1;Password=two words;b=2", "a=1;Password=***;b=2"),
        ("Pwd={a;b=c};Uid=a", "Pwd=***;Uid=a"),
        ("password='it''s \\' it' a=1", "password='***' a=1"),
        (r#"{"password":123456,"secrets":{"a":["}"]}}"#, r#"{"password":"***","secrets":"***"}"#),
        ("authorization: bearer rose", "authorization: bearer ***"),
        ("Cookie: a=b; c=d", "Cookie: ***"),
        ("\x1b[3mpassword\x1b[0m=shop a", "\x1b[3mpassword\x1b[0m=*** a"),
        ("got eyJhbGciOiJub25lIn0.e30.c2ln.", "got ***."),
    ] {
        assert_eq!(mask(text), masked);
    }
}

#[test]
fn a_message_ends_at_a_name_whose_value_can_be_anywhere() {
    for (text, masked) in [
        ("HELLO 3 AUTH ada rose", "HELLO 3 AUTH ***"),
        ("INSERT INTO u (password, a) VALUES ('rose', 1)", "INSERT INTO u (password ***"),
        ("UPDATE u SET password = $1 B rose", "UPDATE u SET password ***"),
        ("SET token:7 a81f3c9e", "SET token ***"),
        (r#"{"password":"rose","order":7}"#, r#"{"password":"***","order":7}"#),
    ] {
        assert_eq!(Redactor::default().mask_message(text), masked);
        assert!(mentions_secret(text));
    }
    for text in ["HSET k0 token 34 value 7", "EXPLAIN SELECT 1", "POST /auth/orders/7"] {
        assert_eq!(Redactor::default().mask_message(text), text);
    }
}

#[test]
fn a_common_value_does_not_hide_other_words() {
    for (name, value) in
        [("CACHE_KEY_PREFIX", "Order"), ("A_PASSWORD", "postgres"), ("TLS_KEY", "/a/b.pem")]
    {
        assert!(secrets_of_variable(name, value).is_empty(), "{name}");
    }
    let mut redactor = Redactor::default();
    redactor.hide("1234", "{pin}");
    assert_eq!(redactor.mask("1234 at 9912345"), "{pin} at 9912345");
    assert_eq!(redactor.mask_json("[1234]"), "\"[{pin}]\"");
}

#[test]
fn a_long_value_of_an_environment_file_is_hidden_under_any_name() {
    for (value, masked) in [
        ("q8Zr41LmXw0pTt7b", "$A"),
        ("9f86d081884c7d659a2feaa0c55ad015", "$A"),
        ("several words that nobody guesses", "$A"),
        ("/x1Kd9+Qe7Vb2Lp0Zs4=", "$A"),
        ("https://alerts.example/made-up-private-path", "https://alerts.example/$A"),
        ("kafka-1:9092,kafka-2:9092", "kafka-1:9092,kafka-2:9092"),
        ("http://payments:8080/api/v1/charges/all", "http://payments:8080/api/v1/charges/all"),
        ("/var/lib/shop/uploads", "/var/lib/shop/uploads"),
        ("production", "production"),
    ] {
        let mut redactor = Redactor::default();
        redactor.hide_variable_of_file("A", value);
        assert_eq!(redactor.mask(value), masked);
        // The hash of a system must still notice when such a setting changes.
        assert_eq!(redactor.mask_known(value), value);
    }
}

proptest! {
    #[test]
    fn aliases_are_equal_if_and_only_if_their_texts_are(
        texts in proptest::collection::vec(r"password=(Zq[1-3]|\*\*\*)( #[1-3])?", 1..12),
    ) {
        let mut aliases = Aliases::default();
        let mut alias = |text: &str| aliases.get(text, mask).to_owned();
        for one in &texts {
            assert!(!alias(one).contains("Zq"));
            texts.iter().for_each(|other| assert_eq!(alias(one) == alias(other), one == other));
        }
    }

    #[test]
    fn only_the_secret_is_replaced_also_in_a_text_that_was_cut(
        name in name(),
        secret in "Zq7x[a-z0-9!+_~é]{4,20}[0-9]",
        depth in 0_usize..3,
        cut in 0_usize..60,
    ) {
        for form in FORMS {
            let fill = |value| nested(&form.replace('§', name).replace('¤', value), depth);
            let text = fill(&secret);
            assert_eq!(mask(&text), fill(HIDDEN));
            assert_eq!(mask(&fill(HIDDEN)), fill(HIDDEN));
            assert!(!mask(Redactor::default().beginning(&text, cut)).contains('Z'), "{text}");
        }
    }

    #[test]
    fn a_string_of_json_ends_where_a_parser_ends_it(secret in "Zq7[ -~]{0,12}", depth in 0_usize..3) {
        let document = |value: &str| nested(&json!({ "password": value, "z": 7 }).to_string(), depth);
        assert_eq!(mask(&document(&secret)), document(HIDDEN));
    }

    #[test]
    fn a_known_secret_is_found_in_each_encoding(name in name(), secret in "[!%ä]?Zq7[ -~ä]{3,20}x") {
        let mut redactor = Redactor::default();
        redactor.hide_variable(name, &secret);
        let in_url = utf8_percent_encode(&secret, NON_ALPHANUMERIC).to_string();
        let in_json = Json::from(secret.as_str()).to_string();
        let in_json = &in_json[1..in_json.len() - 1];
        for encoded in [
            secret.clone(),
            in_url.replace("%20", "+").replace("%2F", "/"),
            in_json.replace('ä', "\\u00e4").replace('&', "\\u0026").replace('/', "\\/"),
            in_json.escape_debug().to_string(),
            secret.as_bytes().escape_ascii().to_string(),
            secret.replace('&', "&amp;").replace('<', "&lt;").replace('\'', "&#x27;"),
        ] {
            let masked = redactor.mask(&format!("got {encoded}: stop1now"));
            assert_eq!(masked, format!("got ${name}: stop1now"), "{encoded}");
            assert_eq!(redactor.mask(&masked), masked);
        }
    }

    #[test]
    fn any_text_can_be_masked(text in r#"(password|token|AUTH|curl -H|mysql -p| -u|ctl add_user |://|Bearer|a1b2|[ ="':\\{\[\]};&@<>é\n]){0,24}"#) {
        let mut redactor = Redactor::default();
        redactor.hide("é\\a1b2", "{word}");
        redactor.mask_message(&text);
        assert_eq!(redactor.mask_in_place(&text).len(), text.len());
        serde_json::from_str::<Json>(&redactor.mask_json(&nested(&text, 1))).unwrap();
    }
}
