//! The unmodified binary, in virtual time.

#[test]
fn the_store_survives_the_outages() {
    wrack_test::binary(env!("CARGO_BIN_EXE_raft-store"), "system.toml")
        .scenario("outages.toml")
        .seeds(0..50)
        .assert_ok();
}
