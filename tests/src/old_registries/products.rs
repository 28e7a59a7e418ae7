//! Configures and starts each product, and creates its account.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use reqwest::Method;
use serde_json::{Value, json};

use crate::binary::tool_folders;
use crate::client::{Client, NO_TOKEN};
use crate::process::Process;
use crate::wait::wait_until_within;

/// Not a secret: the server listens only on this machine, and runs only as long as a test.
const PASSWORD: &str = "old-password";
/// Only a product that hangs takes longer.
const START_WITHIN: Duration = Duration::from_secs(180);

pub(super) struct Installation {
    pub(super) directory: PathBuf,
    pub(super) log: PathBuf,
    /// The port on which the product listens.
    pub(super) port: u16,
    /// The URL at which clients reach it.
    pub(super) url: String,
}

/// The function of each product returns its process, and the token of `alice`.
impl Installation {
    pub(super) async fn verdaccio(&self) -> (Process, String) {
        let config = json!({
            "listen": format!("127.0.0.1:{}", self.port),
            "storage": "./storage",
            // It hashes the password for each request, which is slow with the default.
            "auth": {"htpasswd": {"file": "./htpasswd", "algorithm": "sha1"}},
            "uplinks": {},
            "packages": {"**": {"access": "$authenticated", "publish": "$authenticated"}},
            "web": {"enable": false},
            "log": {"type": "stdout", "format": "pretty", "level": "http"},
        });
        self.write("config.yaml", &config.to_string());
        let process = self.serve("verdaccio --config config.yaml").await;
        let anonymous = Client::new(&self.url, NO_TOKEN);
        let account = json!({"name": "alice", "password": PASSWORD});
        let answer = anonymous.put_json("/-/user/org.couchdb.user:alice", &account);
        let created = answer.await.json();
        let token = created["token"].as_str().expect("a token");
        (process, token.to_owned())
    }

    pub(super) async fn devpi(&self) -> (Process, String) {
        let create = format!("devpi-init --serverdir data --no-root-pypi --root-passwd {PASSWORD}");
        self.run(&create).await;
        let (port, url) = (self.port, &self.url);
        let command = format!(
            "devpi-server --serverdir data --offline-mode --host 127.0.0.1 --port {port} --outside-url {url}"
        );
        let process = self.serve(&command).await;
        for (login, path, body) in [
            ("root", "/alice", json!({"password": PASSWORD})),
            ("alice", "/alice/base", json!({"bases": []})),
            ("alice", "/alice/prod", json!({"bases": ["alice/base"]})),
        ] {
            self.send(login, Method::PUT, path, body).await;
        }
        (process, PASSWORD.to_owned())
    }

    pub(super) async fn gitea(&self) -> (Process, String) {
        let (port, url, directory) = (self.port, &self.url, self.directory.display());
        let config = format!(
            "WORK_PATH = {directory}\nRUN_USER = root\nI_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true\n\
             [server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {port}\nROOT_URL = {url}/\nOFFLINE_MODE = true\nDISABLE_SSH = true\n\
             [database]\nDB_TYPE = sqlite3\nSQLITE_JOURNAL_MODE = WAL\nSQLITE_TIMEOUT = 60000\n\
             [security]\nINSTALL_LOCK = true\n\
             [cron.update_checker]\nENABLED = false\n"
        );
        self.write("app.ini", &config);
        let gitea = "gitea --config \"$PWD/app.ini\"";
        let process = self.serve(&format!("{gitea} web")).await;
        let account = format!(
            "{gitea} admin user create --username alice --password {PASSWORD} --email alice@example.com --must-change-password=false"
        );
        self.run(&account).await;
        let organization = json!({"username": "acme", "visibility": "private"});
        self.send("alice", Method::POST, "/api/v1/orgs", organization).await;
        let request = json!({"name": "packages", "scopes": ["all"]});
        let created = self.send("alice", Method::POST, "/api/v1/users/alice/tokens", request);
        let token = created.await["sha1"].as_str().expect("a token").to_owned();
        (process, token)
    }

    pub(super) async fn nginx(&self) -> (Process, String) {
        let port = self.port;
        // Workers would outlive a master that is killed.
        let config = format!(
            "daemon off; master_process off; pid nginx.pid; events {{}}\n\
             http {{ access_log /dev/stdout; client_body_temp_path uploads;\n\
             server {{ listen 127.0.0.1:{port}; root files; autoindex on; absolute_redirect off;\n\
             auth_basic packages; auth_basic_user_file passwords; dav_methods PUT; create_full_put_path on; }} }}\n"
        );
        self.write("nginx.conf", &config);
        self.write("passwords", &format!("alice:{{PLAIN}}{PASSWORD}\n"));
        let command = "nginx -p \"$PWD\" -c nginx.conf -e stderr";
        (self.serve(command).await, PASSWORD.to_owned())
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.directory.join(name), text).expect("the test's directory is writable");
    }

    /// Starts a command of the shell in the directory, without the environment of this machine.
    fn start(&self, command: &str) -> Process {
        let path = std::env::join_paths(tool_folders()).expect("they were separate before");
        let directory = self.directory.display();
        let arguments = [
            "--ignore-environment",
            &format!("--chdir={directory}"),
            &format!("HOME={directory}"),
            &format!("PATH={}", Path::new(&path).display()),
            "USER=root",
            "sh",
            "-c",
            &format!("exec {command}"),
        ];
        Process::start(command, Path::new("env"), arguments, &self.log)
    }

    async fn run(&self, command: &str) {
        let status = self.start(command).ended(START_WITHIN).await;
        assert!(status.success(), "`{command}` failed");
    }

    /// Starts a server, and waits for its first answer.
    async fn serve(&self, command: &str) -> Process {
        let mut process = self.start(command);
        let client = Client::new(&self.url, NO_TOKEN);
        wait_until_within("the old registry answers", START_WITHIN, async || {
            assert_eq!(process.exited(), None, "`{command}` has ended");
            client.try_send(Method::GET, "/", None, &[]).await.is_ok()
        })
        .await;
        process
    }

    /// Sends JSON with the password of an account, and panics unless that succeeds.
    async fn send(&self, login: &str, method: Method, path: &str, body: Value) -> Value {
        let credentials = BASE64_STANDARD.encode(format!("{login}:{PASSWORD}"));
        let authorization = format!("Basic {credentials}");
        let headers = [
            ("authorization", authorization.as_str()),
            ("content-type", "application/json"),
            ("accept", "application/json"),
        ];
        let client = Client::new(&self.url, NO_TOKEN);
        let sent = client.try_send(method, path, Some(body.to_string().into()), &headers);
        let answer = sent.await.expect("the old registry answers");
        assert!(answer.status < 300, "{path}: {}", answer.text());
        answer.json()
    }
}
