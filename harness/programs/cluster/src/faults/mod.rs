//! Faults of a running system. [`world`] receives each from the nemesis; those that need more than a
//! signal or a link rule have a module.

pub(crate) mod attempts;
pub(crate) mod background;
pub(crate) mod bit_rot;
pub(crate) mod commands;
pub(crate) mod damage;
pub(crate) mod dns;
pub(crate) mod failpoints;
pub(crate) mod full_disks;
pub(crate) mod journal;
pub(crate) mod ledger;
pub(crate) mod membership;
pub(crate) mod relay;
pub(crate) mod stops;
pub(crate) mod upgrade;
pub(crate) mod world;
