//! The keys of the specification that Wrack does not honour, by the mappings that have them.

/// The names of two mappings. The others are called as their keys.
pub(super) const TOP: &str = "top";
pub(super) const SERVICE: &str = "service";

/// What happens to a key, and why.
#[derive(Clone, Copy)]
pub(super) enum Rule {
    LeftOut(&'static str),
    Refused(&'static str),
}

pub(super) const ONE_NETWORK: &str =
    "all members are on one network, at addresses that Wrack chooses";
pub(super) const OF_WRACK: &str = "Wrack starts, stops and restarts members in its own way";
pub(super) const OF_MACHINE: &str = "members see nothing of this machine but plain files";

const NO_EFFECT: Rule = Rule::LeftOut("no effect on a run");
const LIMITS: Rule = Rule::LeftOut("members have no limits of their own");
const RIGHTS: Rule = Rule::LeftOut("members have the rights of the user who runs Wrack");
const NETWORK: Rule = Rule::LeftOut(ONE_NETWORK);
const NO_ROUTE: Rule =
    Rule::LeftOut("members reach only each other; `provides` stands in for an API");
const LIFE: Rule = Rule::LeftOut(OF_WRACK);
const EMPTY: Rule = Rule::LeftOut("a volume is a new folder in each run");
const DEVICES: Rule = Rule::Refused("members have no devices");
const OUTSIDE: Rule = Rule::Refused("needs something outside the compose file");

/// The mappings, their keys, and the rule of these.
const RULES: &[(&str, &str, Rule)] = &[
    (SERVICE, "privileged", Rule::Refused("members have no rights over this machine")),
    (SERVICE, "devices device_cgroup_rules gpus", DEVICES),
    (SERVICE, "use_api_socket", Rule::Refused("members cannot reach Docker")),
    (SERVICE, "provider models credential_spec", OUTSIDE),
    (SERVICE, "volumes_from", Rule::Refused("give both services a volume with one name instead")),
    (SERVICE, "annotations attach develop label_file labels logging", NO_EFFECT),
    (
        SERVICE,
        "blkio_config cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares \
         cpus cpuset mem_limit mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj pids_limit \
         shm_size storage_opt ulimits",
        LIMITS,
    ),
    (SERVICE, "cap_add cap_drop cgroup group_add security_opt sysctls userns_mode", RIGHTS),
    (SERVICE, "read_only", Rule::LeftOut("a member can write to its own copy of its image")),
    (SERVICE, "ipc uts", Rule::LeftOut("each member has its own host")),
    (SERVICE, "domainname mac_address", NETWORK),
    (SERVICE, "dns dns_opt dns_search external_links extra_hosts", NO_ROUTE),
    (SERVICE, "init post_start pre_stop stop_grace_period", LIFE),
    ("pre_start", "privileged", RIGHTS),
    ("pre_start", "per_replica", Rule::LeftOut("a job runs once")),
    (
        SERVICE,
        "isolation platform runtime",
        Rule::LeftOut("the image must have programs for Linux on this processor"),
    ),
    (
        "build",
        "dockerfile_inline",
        Rule::Refused("put its text into a file, and name that as `dockerfile`"),
    ),
    ("build", "cache_from cache_to labels no_cache provenance pull sbom tags", NO_EFFECT),
    (
        "build",
        "additional_contexts entitlements extra_hosts isolation network platforms privileged secrets shm_size ssh ulimits",
        Rule::LeftOut("the builder gets only `context`, `dockerfile`, `target` and `args`"),
    ),
    ("depends_on", "restart", LIFE),
    ("deploy", "endpoint_mode labels placement rollback_config update_config", NO_EFFECT),
    ("deploy.resources", "limits", LIMITS),
    ("deploy.resources.reservations", "cpus memory", LIMITS),
    ("deploy.resources.reservations", "devices generic_resources", DEVICES),
    ("deploy.restart_policy", "delay max_attempts window", LIFE),
    (
        "service.networks",
        "driver_opts gw_priority interface_name ipv4_address ipv6_address link_local_ips mac_address priority",
        NETWORK,
    ),
    ("service.volumes", "consistency", NO_EFFECT),
    ("service.volumes", "image", OUTSIDE),
    ("service.volumes", "tmpfs", LIMITS),
    ("volumes.bind", "create_host_path propagation recursive selinux", NO_EFFECT),
    ("volumes.volume", "labels", NO_EFFECT),
    ("volumes.volume", "nocopy", Rule::LeftOut("a volume begins with the files of the image")),
    ("volumes.volume", "subpath", Rule::Refused("mount the whole volume, or one for each folder")),
    ("service.secrets service.configs", "gid mode uid", RIGHTS),
    (
        "networks",
        "attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam",
        NETWORK,
    ),
    ("volumes", "driver driver_opts external", EMPTY),
    ("networks volumes secrets configs", "labels", NO_EFFECT),
    ("secrets configs", "external template_driver", Rule::Refused("give it a `file` instead")),
    ("secrets", "driver driver_opts", OUTSIDE),
];

/// The keys of a mapping that have a rule.
pub(super) fn of(mapping: &str) -> impl Iterator<Item = (&'static str, Rule)> {
    let rows = RULES.iter().filter(move |(names, ..)| names.split(' ').any(|name| name == mapping));
    rows.flat_map(|(_, keys, rule)| keys.split(' ').map(|key| (key, *rule)))
}
