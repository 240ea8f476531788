//! The cases that run inside the namespaces.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::process::{self, ExitCode};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use wrack_history::load::Environment;
use wrack_history::setting::Delay;
use wrack_isolated_hosts::{Disk, Hosts, Process, Program, check_clocks, contain};
use wrack_sim::NodeId;
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet};

use crate::roles::{PORT, wall_ms};

/// All cases by name.
pub const CASES: [(&str, fn()); 15] = [
    ("hosts_reach_each_other", hosts_reach_each_other),
    ("two_sets_of_hosts_do_not_meet", two_sets_of_hosts_do_not_meet),
    ("nothing_outside_can_be_reached", nothing_outside_can_be_reached),
    ("a_one_way_cut_lets_the_other_way_pass", a_one_way_cut_lets_the_other_way_pass),
    ("a_refusing_cut_resets_connections", a_refusing_cut_resets_connections),
    ("a_delay_adds_to_the_round_trip", a_delay_adds_to_the_round_trip),
    ("what_is_lost_is_counted", what_is_lost_is_counted),
    ("what_was_held_arrives_in_order", what_was_held_arrives_in_order),
    ("a_paused_tree_does_not_answer", a_paused_tree_does_not_answer),
    ("a_kill_reaches_children_without_parents", a_kill_reaches_children_without_parents),
    ("a_program_has_a_place_of_its_own", a_program_has_a_place_of_its_own),
    ("a_full_disk_accepts_no_more_data", a_full_disk_accepts_no_more_data),
    ("a_clock_steps_there_and_back", a_clock_steps_there_and_back),
    ("an_exit_is_noticed", an_exit_is_noticed),
    ("a_missing_program_is_named", a_missing_program_is_named),
];

const MEMBERS: [NodeId; 2] = [NodeId(0), NodeId(1)];
const CLIENT: NodeId = NodeId(2);

/// The timeout where an answer is expected. It is long enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(20);
/// The timeout where no answer is expected. It determines how long the case takes.
const SILENCE: Duration = Duration::from_millis(200);

/// The exit code of a case that cannot run, because the machine forbids namespaces or other clocks.
pub const REFUSED: u8 = 77;

/// Runs a case inside the namespaces.
pub fn run(name: &str) -> ExitCode {
    match contain() {
        Ok(Some(code)) => return code.into(),
        Ok(None) => {}
        Err(error) => {
            eprintln!("{error}");
            return ExitCode::from(REFUSED);
        }
    }
    thread::spawn(|| {
        thread::sleep(3 * PATIENCE);
        eprintln!("the case hangs");
        process::exit(1)
    });
    match name {
        "clocks" => {
            if let Err(why) = check_clocks() {
                eprintln!("{why}");
                return ExitCode::from(REFUSED);
            }
        }
        "nothing" => {}
        "copies" => {
            io::copy(&mut io::stdin(), &mut io::stdout()).unwrap();
            return ExitCode::from(7);
        }
        "waits" => {
            let hosts = hosts();
            let _process = start(&hosts, MEMBERS[0], "family");
            println!("a program runs");
            loop {
                thread::park();
            }
        }
        name => CASES.iter().find(|(case, _)| *case == name).expect("there is such a case").1(),
    }
    ExitCode::SUCCESS
}

fn hosts() -> Hosts {
    let none = Delay::constant(0);
    let environment = Environment {
        peer_latency: none.clone(),
        client_latency: none.clone(),
        sync_latency: none,
    };
    let names = ["n1", "n2", "c1"].map(Into::into);
    Hosts::new(1, &names, MEMBERS.len(), &environment).unwrap()
}

/// This program in another role, with a working folder below the tester's folder.
fn program(role: &str) -> Program {
    let folder = env::current_dir().unwrap();
    Program::new(env::current_exe().unwrap(), &folder.join(role)).args(["role", role])
}

/// The file for the output of programs.
fn log() -> File {
    File::options().create(true).append(true).open("log").unwrap()
}

fn start(hosts: &Hosts, host: NodeId, role: &str) -> Process {
    Process::start(hosts, host, &program(role), log()).unwrap()
}

fn rule(from: NodeId, to: NodeId, action: LinkAction) -> LinkRule {
    let set = |node| NodeSet::from_iter([node]);
    LinkRule { id: 1, from: set(from), to: set(to), messages: Messages::All, action }
}

/// Connects from one host to the service of another.
fn connect(hosts: &Hosts, from: NodeId, to: NodeId) -> TcpStream {
    hosts.enter(from).unwrap();
    let address = SocketAddr::from((hosts.address(to), PORT));
    let began = Instant::now();
    loop {
        match TcpStream::connect_timeout(&address, PATIENCE) {
            Ok(stream) => {
                stream.set_nodelay(true).unwrap();
                return stream;
            }
            Err(error) if began.elapsed() > PATIENCE => panic!("{error}"),
            Err(_) => thread::sleep(Duration::from_millis(5)),
        }
    }
}

fn ask(mut stream: &TcpStream, patience: Duration) -> io::Result<()> {
    stream.set_read_timeout(Some(patience))?;
    stream.write_all(b"ping")?;
    stream.read_exact(&mut [0; 4])
}

/// Reads the answers to the `before` earlier requests, and then sends another request.
fn ask_again(mut stream: &TcpStream, before: usize) {
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream.read_exact(&mut vec![0; 4 * before]).unwrap();
    ask(stream, PATIENCE).unwrap();
}

fn hosts_reach_each_other() {
    let hosts = hosts();
    let _processes = MEMBERS.map(|host| start(&hosts, host, "echo"));
    for (from, to) in [(CLIENT, MEMBERS[0]), (CLIENT, MEMBERS[1]), (MEMBERS[0], MEMBERS[1])] {
        ask(&connect(&hosts, from, to), PATIENCE).unwrap();
    }
    assert_eq!(hosts.health().lost, 0);
}

fn two_sets_of_hosts_do_not_meet() {
    let (one, other) = (hosts(), hosts());
    let _process = start(&one, MEMBERS[0], "echo");
    ask(&connect(&one, CLIENT, MEMBERS[0]), PATIENCE).unwrap();
    other.enter(CLIENT).unwrap();
    let refused = TcpStream::connect((other.address(MEMBERS[0]), PORT)).unwrap_err();
    assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused);
    drop(one);
    let _process = start(&other, MEMBERS[0], "echo");
    ask(&connect(&other, CLIENT, MEMBERS[0]), PATIENCE).unwrap();
}

fn nothing_outside_can_be_reached() {
    let routes = || fs::read_to_string("/proc/thread-self/net/route").unwrap();
    // Only the line with the headings.
    assert_eq!(routes().lines().count(), 1, "{}", routes());
    let hosts = hosts();
    assert_eq!(routes().lines().count(), 1, "{}", routes());
    for host in [MEMBERS[0], CLIENT] {
        hosts.enter(host).unwrap();
        // The only route is the one to 10.77.0.0 through the host's own cable.
        let routes = routes();
        let routes: Vec<_> = routes.lines().skip(1).map(|line| line.split_whitespace()).collect();
        let ways = routes.into_iter().map(|mut line| (line.next(), line.next()));
        assert_eq!(ways.collect::<Vec<_>>(), [(Some("eth0"), Some("00004D0A"))]);
    }
}

fn a_one_way_cut_lets_the_other_way_pass() {
    let hosts = hosts();
    let _process = start(&hosts, MEMBERS[0], "echo");
    let stream = connect(&hosts, CLIENT, MEMBERS[0]);
    let deaf = hosts.add_rule(0, rule(MEMBERS[0], CLIENT, LinkAction::Cut));
    ask(&stream, SILENCE).unwrap_err();
    assert!(hosts.touched(0) > 0, "answers were sent, and cut");
    let spared = hosts.add_rule(1, rule(CLIENT, MEMBERS[1], LinkAction::Cut));
    hosts.remove_rule(deaf);
    ask_again(&stream, 1);
    assert_eq!(hosts.touched(1), 0);
    hosts.remove_rule(spared);
}

fn a_refusing_cut_resets_connections() {
    let hosts = hosts();
    let _process = start(&hosts, MEMBERS[0], "echo");
    let stream = connect(&hosts, CLIENT, MEMBERS[0]);
    let cut = hosts.add_rule(0, rule(CLIENT, MEMBERS[0], LinkAction::Cut));
    hosts.refuse(cut);
    assert_eq!(ask(&stream, PATIENCE).unwrap_err().kind(), io::ErrorKind::ConnectionReset);
    let refused = TcpStream::connect((hosts.address(MEMBERS[0]), PORT)).unwrap_err();
    assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused);
    assert!(hosts.touched(0) >= 2);
    hosts.remove_rule(cut);
    ask(&connect(&hosts, CLIENT, MEMBERS[0]), PATIENCE).unwrap();
}

fn a_delay_adds_to_the_round_trip() {
    let hosts = hosts();
    let _process = start(&hosts, MEMBERS[0], "echo");
    let stream = connect(&hosts, CLIENT, MEMBERS[0]);
    let each = Duration::from_millis(20);
    for (from, to, least) in [(CLIENT, MEMBERS[0], each), (MEMBERS[0], CLIENT, 2 * each)] {
        let delay = Delay::constant(each.as_nanos() as u64);
        hosts.add_rule(0, rule(from, to, LinkAction::Delay { delay, per_million: 1_000_000 }));
        // A busy machine only lengthens a trip. So none may be too short, and one must not be too long.
        let first = Instant::now();
        loop {
            let began = Instant::now();
            ask(&stream, PATIENCE).unwrap();
            let trip = began.elapsed();
            assert!(trip >= least, "{trip:?} instead of {least:?}");
            if trip < least + each {
                break;
            }
            assert!(first.elapsed() < PATIENCE, "still {trip:?} instead of {least:?}");
        }
    }
}

fn what_is_lost_is_counted() {
    let hosts = hosts();
    let _process = start(&hosts, MEMBERS[1], "echo");
    // This waits for the service over another link than the lossy one.
    drop(connect(&hosts, MEMBERS[0], MEMBERS[1]));
    hosts.add_rule(0, rule(CLIENT, MEMBERS[1], LinkAction::Lose { per_million: 300_000 }));
    hosts.enter(CLIENT).unwrap();
    let socket = packets(&hosts, MEMBERS[1], SILENCE);
    for number in 0..100 {
        socket.send(&[number]).unwrap();
    }
    let (began, mut answers) = (Instant::now(), 0);
    while answers + hosts.touched(0) < 100 && began.elapsed() < PATIENCE {
        answers += u64::from(socket.recv(&mut [0]).is_ok());
    }
    assert_eq!(answers + hosts.touched(0), 100);
    assert!((50..95).contains(&answers), "{answers}");
}

/// A UDP socket that is connected to the service of a host.
fn packets(hosts: &Hosts, to: NodeId, patience: Duration) -> UdpSocket {
    let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
    socket.connect((hosts.address(to), PORT)).unwrap();
    socket.set_read_timeout(Some(patience)).unwrap();
    socket
}

fn what_was_held_arrives_in_order() {
    let hosts = hosts();
    let _process = start(&hosts, MEMBERS[0], "echo");
    drop(connect(&hosts, CLIENT, MEMBERS[0]));
    let held = hosts.add_rule(0, rule(CLIENT, MEMBERS[0], LinkAction::Hold));
    let socket = packets(&hosts, MEMBERS[0], SILENCE);
    for number in 0..20 {
        socket.send(&[number]).unwrap();
    }
    socket.recv(&mut [0]).unwrap_err();
    hosts.remove_rule(held);
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    for number in 0..20 {
        let mut answer = [0];
        socket.recv(&mut answer).unwrap();
        assert_eq!(answer, [number]);
    }
}

fn a_paused_tree_does_not_answer() {
    let hosts = hosts();
    let mut process = start(&hosts, MEMBERS[0], "family");
    let stream = connect(&hosts, CLIENT, MEMBERS[0]);
    process.pause().unwrap();
    ask(&stream, SILENCE).unwrap_err();
    assert!(process.is_running());
    process.resume().unwrap();
    ask_again(&stream, 1);
}

fn a_kill_reaches_children_without_parents() {
    let hosts = hosts();
    let mut process = start(&hosts, MEMBERS[0], "family");
    let stream = connect(&hosts, CLIENT, MEMBERS[0]);
    process.pause().unwrap();
    process.kill().unwrap();
    assert!(!process.is_running());
    assert!(ask(&stream, PATIENCE).is_err());
    // A new service can use the port again, so no old process is left.
    let _process = start(&hosts, MEMBERS[0], "echo");
    ask(&connect(&hosts, CLIENT, MEMBERS[0]), PATIENCE).unwrap();
}

/// Runs a shell script on the first host, and returns its output.
fn printed(script: &str) -> Vec<String> {
    let folder = env::current_dir().unwrap();
    let shell = Program::new("sh", &folder.join("shell")).args(["-c", script]).env("GIVEN", "yes");
    let (output, input) = io::pipe().unwrap();
    let _process = Process::start(&hosts(), MEMBERS[0], &shell, input).unwrap();
    // The output ends when all processes of the program have ended.
    io::read_to_string(output).unwrap().lines().map(str::to_owned).collect()
}

fn a_program_has_a_place_of_its_own() {
    fs::write("/tmp/wrack-stranger", "").unwrap();
    let lines = printed(
        "hostname; id -un; id -u; pwd; echo ~ $GIVEN $SECRET; ls /run; ls /tmp/wrack-stranger",
    );
    fs::remove_file("/tmp/wrack-stranger").unwrap();
    let home = env::current_dir().unwrap().join("shell").display().to_string();
    let given = format!("{home} yes");
    assert_eq!(lines[..6], ["n1", "wrack", "1000", &home, &given, "wrack"]);
    assert!(lines[6].contains("No such file"), "{lines:?}");
    let key = env::home_dir().unwrap().join("key");
    assert!(key.exists());
    let script = format!("ls {} || echo hidden", key.display());
    assert_eq!(printed(&script).last().unwrap(), "hidden");
    let names = printed("getent hosts n2; getent ahosts outside.invalid || echo refused");
    assert_eq!(names, ["10.77.0.2       n2", "refused"]);
}

fn a_full_disk_accepts_no_more_data() {
    let folder = env::current_dir().unwrap().join("disk");
    let disk = Disk::mount(&folder).unwrap();
    let shell = Program::new("sh", &folder).args(["-c", "head -c 30000 /dev/zero > data"]);
    let write = || Process::start(&hosts(), MEMBERS[0], &shell, log()).unwrap().wait().unwrap();
    assert!(write().success());
    assert_eq!(fs::metadata(folder.join("data")).unwrap().len(), 30_000);
    disk.fill(5_000).unwrap();
    assert!(!disk.is_full());
    let error = fs::write(folder.join("more"), [1; 20_000]).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    assert!(disk.is_full());
    disk.restore().unwrap();
    fs::write(folder.join("more"), [1; 20_000]).unwrap();
    drop(disk);
    assert!(folder.read_dir().unwrap().next().is_none());
}

fn a_clock_steps_there_and_back() {
    let hosts = hosts();
    let mut process = start(&hosts, MEMBERS[0], "clock");
    hosts.enter(CLIENT).unwrap();
    // Each question has its own socket, so that it cannot get a late answer to an earlier one.
    let clock_ms = || {
        let (socket, mut answer) = (packets(&hosts, MEMBERS[0], SILENCE), [0; 8]);
        socket.send(&[0]).and_then(|_| socket.recv(&mut answer)).ok()?;
        Some(i64::from_le_bytes(answer))
    };
    // The first step can meet the program while it is loaded.
    for offset_ms in [0, 3_600_500, -7_250, 0] {
        process.shift_clock(offset_ms * 1_000_000).unwrap();
        let (began, before_ms) = (Instant::now(), wall_ms());
        let answer_ms = loop {
            assert!(began.elapsed() < PATIENCE, "the program does not answer");
            if let Some(ms) = clock_ms() {
                break ms;
            }
        };
        let (real_ms, asked) = (answer_ms - offset_ms, before_ms..=wall_ms());
        assert!(asked.contains(&real_ms), "offset {offset_ms}: {real_ms} is not in {asked:?}");
    }
}

fn an_exit_is_noticed() {
    let hosts = hosts();
    let mut process = start(&hosts, MEMBERS[0], "failure");
    assert_eq!(process.wait().unwrap().code(), Some(3));
    assert!(!process.is_running());
    assert!(fs::read_to_string("log").unwrap().ends_with("the disk is missing\n"));
    assert!(process.pause().is_err());
}

fn a_missing_program_is_named() {
    let folder = env::current_dir().unwrap();
    let missing = Program::new("no-such-program", &folder);
    let error = Process::start(&hosts(), MEMBERS[0], &missing, log()).err().unwrap();
    assert!(error.to_string().contains("no-such-program"), "{error}");
}
