//! Whose code pip, Maven and Go get if a public registry has a package with the same name and version.

use std::fs;

use cratekeeper_tests::{
    ClientNetwork, Cluster, MavenRepository, OUR_CODE, PypiFeatures, PypiUpstream, Scratch,
    TestPackage, serving_all_formats,
};

use super::versions::refused;

const PUBLIC_CODE: &str = "code of strangers";
const VERSION: &str = "1.0.0";

/// A public package, and how people get it into the folder `got`.
struct Wanted {
    id: &'static str,
    /// As the registry lists it.
    version: &'static str,
    command: &'static str,
    /// What the client reports if the package is ours, and has no version.
    failure: &'static str,
}

const WANTED: [Wanted; 3] = [
    Wanted {
        id: "pypi:requests",
        version: VERSION,
        command: "pip install --no-cache-dir --index-url $URL/pypi/simple/ --target got requests",
        failure: "No matching distribution",
    },
    // Maven needs no plugin to get the parent of a project.
    Wanted {
        id: "maven:org.example:parent",
        version: VERSION,
        command: "mvn --batch-mode --settings .m2/settings.xml -Dmaven.repo.local=got validate",
        failure: "Non-resolvable parent POM",
    },
    Wanted {
        id: "go:example.org/uuid",
        version: "v1.0.0",
        command: "export GOPROXY=$GOPROXY,file://$PUBLIC; go mod init example.com/app; go get example.org/uuid || go get example.org/uuid@v1.0.0",
        failure: "was removed by an administrator",
    },
];

const PROJECT: &str = "<project><modelVersion>4.0.0</modelVersion><artifactId>app</artifactId><packaging>pom</packaging>\
    <parent><groupId>org.example</groupId><artifactId>parent</artifactId><version>1.0.0</version><relativePath/></parent></project>";

struct Registries {
    cluster: Cluster,
    network: ClientNetwork,
    builds: usize,
    /// The files of the public repository for Maven, and of the public proxy for Go.
    files: Scratch,
    _servers: (PypiUpstream, MavenRepository),
}

impl Registries {
    /// Returns `None` if a client is not installed.
    async fn start() -> Option<Registries> {
        let files = Scratch::new();
        let (path, parent) =
            TestPackage::with_code("maven:org.example:parent", VERSION, PUBLIC_CODE).pom();
        let archive = TestPackage::with_code("go:example.org/uuid", "1.0.0", PUBLIC_CODE)
            .module("example.org/uuid@v1.0.0/");
        let public: [(&str, &[u8]); 5] = [
            (&path, parent.as_bytes()),
            ("example.org/uuid/@v/list", b"v1.0.0\n"),
            ("example.org/uuid/@v/v1.0.0.info", br#"{"Version":"v1.0.0"}"#),
            ("example.org/uuid/@v/v1.0.0.mod", b"module example.org/uuid\n"),
            ("example.org/uuid/@v/v1.0.0.zip", &archive),
        ];
        for (path, content) in public {
            let file = files.path().join(path);
            fs::create_dir_all(file.parent().expect("a folder")).expect("a writable directory");
            fs::write(file, content).expect("a writable directory");
        }
        let maven = MavenRepository::start(&[files.path().to_owned()]).await;
        let python = PypiUpstream::start_with(PypiFeatures::NONE).await;
        python.add(&TestPackage::with_code("pypi:requests", VERSION, PUBLIC_CODE).wheel());
        let setup = serving_all_formats(1)
            .set("packages.pypi_fallback", python.simple())
            .set("packages.maven_fallback", maven.url());
        let cluster = setup.start().await;
        let programs = ["pip", "mvn", "go"];
        let network = ClientNetwork::new(&cluster.scratch, &programs).await?;
        Some(Registries {
            network: network.with_login(&cluster).await.with(&python.url()).with(&maven.url()),
            cluster,
            builds: 0,
            files,
            _servers: (python, maven),
        })
    }

    /// Gets a package with an empty cache, and checks whose code it contains. `None` means that the build must fail.
    async fn assert_gets(&mut self, wanted: &Wanted, code: Option<&str>) {
        self.builds += 1;
        let new = self.network.user(&format!("build-{}", self.builds));
        let cache = new.home().join("got").display().to_string();
        let user = new
            .with("PIP_CONFIG_FILE", "/dev/null")
            .with("PIP_DISABLE_PIP_VERSION_CHECK", "1")
            .with("PUBLIC", &self.files.path().display().to_string())
            .with("GOSUMDB", "off")
            .with("GOTOOLCHAIN", "local")
            .with("GOFLAGS", "-modcacherw")
            .with("GOMODCACHE", &cache);
        user.write("pom.xml", PROJECT);
        let Some(code) = code else {
            user.refused(wanted.command, &[wanted.failure]).await;
            return;
        };
        user.ok(wanted.command).await;
        let found = user.ok("grep -rhoI 'code of [a-z]*' got | sort -u").await;
        assert_eq!(found.stdout.trim(), code, "{}", wanted.id);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn publishers_cannot_replace_public_packages() {
    let Some(mut registries) = Registries::start().await else {
        return;
    };
    let bob = registries.cluster.admin().publisher_of_everything("bob").await;
    for wanted in &WANTED {
        refused(&bob, wanted.id, 403, "only administrators can create it").await;
        registries.assert_gets(wanted, Some(PUBLIC_CODE)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_names_stay_private_until_they_are_given_back() {
    let Some(mut registries) = Registries::start().await else {
        return;
    };
    for wanted in &WANTED {
        registries.cluster.admin().must_publish(wanted.id, VERSION).await;
        registries.assert_gets(wanted, Some(OUR_CODE)).await;
        let removal = ["package", "remove", wanted.id, wanted.version];
        registries.cluster.cli(&removal).ok().await;
        registries.assert_gets(wanted, None).await;
        let give_back = ["namespace", "claim", wanted.id, "--public"];
        registries.cluster.cli(&give_back).ok().await;
        registries.assert_gets(wanted, Some(PUBLIC_CODE)).await;
    }
}
