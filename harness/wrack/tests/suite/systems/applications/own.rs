//! A team's own operations.

use super::{RESULT, RUN, Shop};

const ORDERS: &str = r#"
kinds.web = { nodes = 1, command = 'SHOP serve', environment.REFUNDS = 'once' }
invariant = [{ name = 'no order is refunded twice', request = 'GET /refunded-twice' }]
[system.client]
url = 'http://{address}:8080'
cancel = { request = 'POST /orders/{order}/cancel', mismatch = 409 }
[system.client.order]
weight = 2
draw = { item = ['apple', 'pear'], quantity = '1..3' }
request = 'POST /orders'
body = '{"item": {item}, "quantity": {quantity}}'
keep.order = 'id'
"#;

#[test]
#[ignore = "slow"]
fn own_operations_run_alone_and_are_shrunk_to_what_breaks_an_invariant() {
    let Some(shop) = Shop::new("own", ORDERS) else { return };
    let sent = [r#"{"item": "apple", "quantity": 1}"#, "/orders/0/cancel"];
    shop.expect(&format!("{RUN} --rehearse"), 0, &sent);
    shop.expect(&format!("{RUN} -v"), 0, &["valid", "cancel"]);
    let history = shop.read(&format!("{RESULT}/history.jsonl"));
    assert!(history.contains(r#"[["item","pear"],["quantity",3]]"#), "{history}");
    shop.edit("'once'", "'again'").expect(
        RUN,
        1,
        &["no order is refunded twice", "deterministic: a rerun matched"],
    );
    shop.expect(&format!("shrink {RESULT} --max-runs 20 --out small"), 0, &[]);
    let small = shop.read("small/case-reference.toml");
    assert!(small.matches("function =").count() < 15 && small.contains("\"cancel\""), "{small}");
    shop.expect("run small/case-reference.toml", 1, &["no order is refunded twice"]);
}

#[test]
#[ignore = "slow"]
fn a_script_runs_beside_a_workload_whose_model_does_not_see_it() {
    let Some(shop) = Shop::new("register", ORDERS) else { return };
    let functions = "read.request = 'GET /kv/{key}'
write = { request = 'PUT /kv/{key}', body = '{value}' }
cancel = { command = 'python3 -S {here}/shop.py call POST web:8080/orders/{order}/cancel', mismatch = 9 }\n#";
    shop.edit("cancel = ", functions);
    for time in ["virtual", "real"] {
        shop.expect(&format!("{RUN} -v --time {time}"), 0, &["valid", "linearizable", "cancel"]);
    }
    shop.edit(", mismatch = 9", "").edit("keep.order = 'id'", "keep.order = 'number'");
    shop.expect(RUN, 65, &["the response has no `number`", "in `order`, correct `keep`"]);
}

#[test]
#[ignore = "slow"]
fn an_operation_that_lacks_a_kept_value_gives_way_to_the_one_that_keeps_it() {
    let Some(shop) = Shop::new("own", ORDERS) else { return };
    // Nearly every planned operation is a cancel, so the first ones have no order.
    shop.edit("mismatch = 409", "mismatch = 409, weight = 100").edit("weight = 2", "weight = 1");
    shop.expect(RUN, 0, &["valid"]);
    let text = shop.read(&format!("{RESULT}/history.jsonl"));
    let history = wrack_history::codec::read(text.as_bytes()).unwrap().history;
    assert_eq!(history.operations[0].function, "order");
    assert!(history.operations.iter().all(|one| one.is_ok()), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_forbidden_text_is_found_in_any_step() {
    let steps = "[system.client.visit]\nsteps = [{ command = 'echo deadlock detected' }, { command = 'echo done' }]\n";
    let system = format!("forbidden = ['deadlock']\n{ORDERS}{steps}");
    let Some(shop) = Shop::new("own", &system) else { return };
    shop.expect(RUN, 1, &["`visit` printed: deadlock detected"]);
}
