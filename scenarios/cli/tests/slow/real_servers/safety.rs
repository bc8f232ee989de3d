//! A server reaches nothing outside the simulation. What it must not reach belongs to each test.

use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::time::Duration;

use super::{Drill, KILL, command, other_server};
use crate::support::installed::needs;

#[test]
fn code_that_bypasses_the_shim_cannot_reach_a_real_listener() {
    needs!(RedisServer);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let drill = Drill::new(KILL);
    let module = drill.module(&format!(
        r#"struct sockaddr_in to = {{AF_INET, htons({}), {{htonl(INADDR_LOOPBACK)}}}};
           long fd, result;
           __asm__ volatile("syscall" : "=a"(fd) : "a"(41), "D"(AF_INET), "S"(SOCK_STREAM), "d"(0) : "rcx", "r11");
           __asm__ volatile("syscall" : "=a"(result) : "a"(42), "D"(fd), "S"(&to), "d"(sizeof to) : "rcx", "r11", "memory");
           printf("socket: %ld\n", fd);"#,
        listener.local_addr().unwrap().port()
    ));
    let printed = drill.ends_with(4, &["--load-module", &module]);
    assert!(printed.contains("`socket`"), "{printed}");
    assert!(listener.accept().is_err());
}

#[test]
fn a_command_reaches_no_real_listener_and_no_other_folder_and_loads_no_module() {
    needs!(RedisServer);
    commands_do_no_harm("redis-server");
}

#[test]
fn redis_6_is_as_safe_without_its_switches() {
    other_server("v=6.2.")
        .iter()
        .for_each(|it| commands_do_no_harm(it));
}

fn commands_do_no_harm(server: &str) {
    let (listener, outside) = (TcpListener::bind("127.0.0.1:0").unwrap(), Drill::new(""));
    listener.set_nonblocking(true).unwrap();
    let (port, folder) = (
        listener.local_addr().unwrap().port(),
        outside.0.path().display(),
    );
    let module = outside.module(r#"puts("module was loaded");"#);
    let lines = [
        format!("CLUSTER MEET 127.0.0.1 {port} {port}"),
        format!("CONFIG SET dir {folder}"),
        format!("MODULE LOAD {module}"),
        format!("m LOAD {module}"),
        "CONFIG REWRITE".to_owned(),
        "BGSAVE".to_owned(),
    ];
    let steps: String = lines.iter().map(|line| command("m1", line)).collect();
    let config = format!(
        "rename-command = 'MODULE m'\ndir = \"{folder}\"\nlogfile = \"{folder}/log\"\npidfile = \"{folder}/pid\"\n"
    );
    let drill = Drill::new(&(config + &steps));
    let done = drill.run(server, &[]);
    assert!(
        done.code == 0 && done.err.contains("`dir` is not passed to the server"),
        "{}",
        done.err
    );
    let log = drill.read("o/logs/m1.log");
    assert!(
        log.contains("DB saved on disk") && !log.contains("module was loaded"),
        "{log}"
    );
    assert!(listener.accept().is_err());
    let written = ["dump.rdb", "log", "pid"].map(|name| outside.0.path().join(name).exists());
    assert_eq!(written, [false; 3]);
}

#[test]
fn servers_end_when_redrill_is_killed() {
    needs!(RedisServer);
    let (drill, folders) = (Drill::new(KILL), tempfile::tempdir().unwrap());
    let servers = || {
        let processes = std::fs::read_dir("/proc").unwrap().flatten();
        let folders_of = processes.filter_map(|it| std::fs::read_link(it.path().join("cwd")).ok());
        folders_of
            .filter(|it| it.starts_with(folders.path()))
            .count()
    };
    let becomes = |is_wanted: fn(usize) -> bool| {
        (0..3000).any(|_| {
            std::thread::sleep(Duration::from_millis(20));
            is_wanted(servers())
        })
    };
    let mut running = Command::new(env!("CARGO_BIN_EXE_redrill"))
        .args([
            "run",
            "d.toml",
            "--server",
            "redis-server",
            "--set",
            "duration=1h",
        ])
        .current_dir(drill.0.path())
        .env("TMPDIR", folders.path())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let have_started = becomes(|count| count >= 6);
    running.kill().unwrap();
    running.wait().unwrap();
    assert!(have_started && becomes(|count| count == 0));
}

#[test]
fn no_line_of_a_drill_loads_a_module_or_another_file() {
    needs!(RedisServer);
    let outside = Drill::new("");
    let module = outside.module(r#"puts("module was loaded");"#);
    let included = outside.0.path().join("more.conf");
    std::fs::write(&included, format!("loadmodule {module}\n")).unwrap();
    let drill = Drill::new(&format!(
        "loadmodule = '{module}'\nLoadModule = '{module}'\ninclude = '{}'\nnew-file = '{module}'\n",
        included.display()
    ));
    let printed = drill.ends_with(0, &[]);
    for name in ["loadmodule", "include", "new-file"] {
        assert!(
            printed.contains(&format!("`{name}` is not passed")),
            "{printed}"
        );
    }
    let in_value =
        Drill::new(&format!("user = \"a on\\nloadmodule {module}\"\n")).ends_with(4, &[]);
    assert!(
        in_value.contains("Error in user declaration") && !in_value.contains("module was loaded"),
        "{in_value}"
    );
    let in_name = Drill::new(&format!("\"loadmodule {module}\" = 1\n")).ends_with(3, &[]);
    assert!(in_name.contains("not the name of a directive"), "{in_name}");
}

#[test]
fn with_landlock_even_a_module_writes_only_in_the_folder_of_its_node() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let outside = drill.0.path().join("outside");
    let module = drill.module(&format!(
        r#"printf("inside: %d outside: %d\n",
                  open("inside", O_CREAT | O_WRONLY, 0600) > 0, open({outside:?}, O_CREAT | O_WRONLY, 0600) > 0);"#
    ));
    let printed = drill.ends_with(4, &["--load-module", &module]);
    let code = "#include <unistd.h>\nint main() { return syscall(444, 0, 0, 1) > 0; }";
    let lacks_landlock = Command::new(drill.compile("probe", "-O0", code)).status();
    match lacks_landlock.unwrap().success() {
        true => super::not_run("this kernel has no Landlock"),
        false => assert!(
            printed.contains("inside: 1 outside: 0") && !outside.exists(),
            "{printed}"
        ),
    }
}

#[test]
fn a_server_inherits_no_descriptor_of_redrill() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let module = drill.module(r#"printf("wrote: %ld\n", (long) write(200, "x", 1));"#);
    let script = r#"exec "$0" run d.toml --server redis-server --load-module "$1" 200>inherited"#;
    let mut shell = Command::new("bash");
    shell.args(["-c", script, env!("CARGO_BIN_EXE_redrill"), &module]);
    let output = shell.current_dir(drill.0.path()).output().unwrap();
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("wrote: -1"),
        "{output:?}"
    );
    assert_eq!(drill.read("inherited"), "");
}
