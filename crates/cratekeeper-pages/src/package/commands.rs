//! What people copy to use packages of each format: how to set up the client, install a version and publish one.

use cratekeeper_domain::{Format, PackageId, UNNAMED_BUILD};
use maud::{Markup, html};

use crate::Frame;
use crate::setup::copyable;

/// Each command has a name.
pub(crate) struct Commands {
    /// Once on each machine, or in each project.
    pub(crate) setup: Vec<(&'static str, String)>,
    pub(crate) install: (&'static str, String),
    pub(crate) publish: (&'static str, String),
}

impl Commands {
    /// Returns the commands for a version of a package. Images have commands of their own, which depend on what a tag names. `elements` are those of
    /// [`ShownVersion`](crate::ShownVersion).
    pub(crate) fn of(
        frame: &Frame<'_>,
        id: &PackageId,
        version: &str,
        elements: &[(&str, String)],
    ) -> Commands {
        let (url, host) = (frame.public_url, frame.host());
        let scheme = url.split_once("://").map_or("https", |(scheme, _)| scheme);
        let login = frame.visitor.map_or("USER", |it| it.login.as_str());
        let reader = if frame.members_only {
            // The shell reads the token, so that it is not in the history of commands.
            format!("{scheme}://{login}:$TOKEN@{host}")
        } else {
            url.to_owned()
        };
        let about = About {
            url,
            reader,
            login,
            host,
            name: id.name(),
            version,
        };
        match id.format() {
            Format::Crate | Format::Image => about.image(),
            Format::Npm if frame.serves_public_npm => about.only_npm_registry(),
            Format::Npm => about.npm(),
            Format::Pypi => about.pypi(),
            Format::Maven => about.maven(frame, elements),
            Format::Go => about.go(),
            Format::Gem => about.gem(),
        }
    }

    pub(crate) fn to_install(&self) -> Markup {
        let (name, command) = &self.install;
        html! {
            (copyable(name, command))
            @if !self.setup.is_empty() {
                details.manage { summary { "Set up" } (self.to_set_up()) }
            }
        }
    }

    pub(crate) fn to_set_up(&self) -> Markup {
        html! { @for (name, command) in &self.setup { (copyable(name, command)) } }
    }

    pub(crate) fn to_publish(&self) -> Markup {
        let (name, command) = &self.publish;
        copyable(name, command)
    }
}

/// What the commands name.
struct About<'a> {
    /// The registry.
    url: &'a str,
    /// The same with a token, if reading needs one.
    reader: String,
    login: &'a str,
    host: &'a str,
    name: &'a str,
    version: &'a str,
}

impl About<'_> {
    fn image(&self) -> Commands {
        let address = format!("{}/{}:{}", self.host, self.name, self.version);
        Commands {
            setup: Vec::new(),
            install: ("Pull", format!("docker pull {address}")),
            publish: ("Push", format!("docker push {address}")),
        }
    }

    fn npm(&self) -> Commands {
        let (name, version) = (self.name, self.version);
        let registry = format!("{}/npm/", self.url);
        let login = format!("npm login --auth-type legacy --registry {registry}");
        let (login, install, publish) = match name.split_once('/') {
            Some((scope, _)) => (
                format!("{login} --scope {scope}"),
                format!("npm install {name}@{version}"),
                "npm publish".to_owned(),
            ),
            // npm looks for all names without a scope in one registry, which is usually the public one.
            None => (
                login,
                format!("npm install --allow-remote=root {registry}{name}/-/{name}-{version}.tgz"),
                format!("npm publish --registry {registry}"),
            ),
        };
        Commands {
            setup: vec![("Log in, with a token as the password", login)],
            install: ("Install", install),
            publish: ("Publish the package in this folder", publish),
        }
    }

    /// npm gets all packages from here, so the scope does not matter.
    fn only_npm_registry(&self) -> Commands {
        let (url, name, version) = (self.url, self.name, self.version);
        let registry = format!("npm config set registry {url}/npm/");
        let login = "npm login --auth-type legacy".to_owned();
        Commands {
            setup: vec![
                ("Get all packages from here", registry),
                ("Log in, with a token as the password", login),
            ],
            install: ("Install", format!("npm install {name}@{version}")),
            publish: ("Publish the package in this folder", "npm publish".into()),
        }
    }

    fn pypi(&self) -> Commands {
        let (url, name, version) = (self.url, self.name, self.version);
        let index = format!("{}/pypi/simple/", self.reader);
        let install = format!("pip install --index-url \"{index}\" {name}=={version}");
        let login = self.login;
        let publish = format!("uv publish --publish-url {url}/pypi/ -u {login} -p \"$TOKEN\"");
        Commands {
            setup: Vec::new(),
            install: ("Install", install),
            publish: ("Publish what is in dist/", publish),
        }
    }

    fn maven(&self, frame: &Frame<'_>, elements: &[(&str, String)]) -> Commands {
        let (url, login, version, registry) = (self.url, self.login, self.version, frame.registry);
        let (group, artifact) = self.name.split_once(':').unwrap_or((self.name, ""));
        let more = elements.iter();
        let more = more.map(|(name, text)| format!("\n  <{name}>{text}</{name}>"));
        let more: String = more.collect();
        let dependency = format!(
            "<dependency>\n  <groupId>{group}</groupId>\n  <artifactId>{artifact}</artifactId>\n  <version>{version}</version>{more}\n</dependency>"
        );
        let publish =
            format!("mvn deploy -DaltDeploymentRepository={registry}::default::{url}/maven/");
        let server = format!(
            "  <servers>\n    <server>\n      <id>{registry}</id>\n      <username>{login}</username>\n      <password>${{env.CRATEKEEPER_TOKEN}}</password>\n    </server>\n  </servers>"
        );
        let mirror = if frame.serves_public_artifacts {
            format!(
                "  <mirrors>\n    <mirror>\n      <id>{registry}</id>\n      <mirrorOf>*</mirrorOf>\n      <url>{url}/maven/</url>\n    </mirror>\n  </mirrors>\n"
            )
        } else {
            String::new()
        };
        let mut setup = vec![(
            "~/.m2/settings.xml, with a token in CRATEKEEPER_TOKEN",
            format!("<settings>\n{server}\n{mirror}</settings>"),
        )];
        let is_snapshot = version.ends_with(UNNAMED_BUILD);
        let place = if is_snapshot { "" } else { "releases/" };
        let repository = format!(
            "<repository>\n  <id>{registry}</id>\n  <url>{url}/maven/{place}</url>\n</repository>"
        );
        if !frame.serves_public_artifacts {
            let name = "Repository in pom.xml. Name exact versions, because a higher one could be that of a public artifact";
            setup.push((name, repository));
        } else if is_snapshot {
            // Maven looks for snapshots in a mirror only if one of the project's repositories has them.
            setup.push(("Repository in pom.xml", repository));
        }
        Commands {
            setup,
            install: ("Dependency in pom.xml", dependency),
            publish: ("Publish the project in this folder", publish),
        }
    }

    fn go(&self) -> Commands {
        let (url, name, version, login) = (self.url, self.name, self.version, self.login);
        let proxy = format!("{}/go,$(go env GOPROXY)", self.reader);
        // All modules of the same owner usually begin with these two parts.
        let parts: Vec<&str> = name.split('/').take(2).collect();
        let private = parts.join("/");
        let setup = format!(
            "go env -w GOPRIVATE=\"{private},$(go env GOPRIVATE)\" GONOPROXY=none GOPROXY=\"{proxy}\""
        );
        let publish = format!(
            "git archive --format zip {version} | curl -fu \"{login}:$TOKEN\" -T - {url}/go/{name}/@v/{version}.zip"
        );
        Commands {
            setup: vec![("Get modules from here first", setup)],
            install: ("Add to this module", format!("go get {name}@{version}")),
            publish: ("Publish a tag", publish),
        }
    }

    fn gem(&self) -> Commands {
        let (url, name, version) = (self.url, self.name, self.version);
        // What follows is the platform, which RubyGems chooses.
        let number = version.split('-').next().unwrap_or(version);
        // `gem install --source` would also search the public source, and could install a stranger's gem.
        let install = format!("bundle add {name} --version {number} --source {url}/gems");
        let publish =
            format!("GEM_HOST_API_KEY=\"$TOKEN\" gem push --host {url}/gems {name}-{version}.gem");
        let login = format!(
            "bundle config set --global {url}/gems \"{}:$TOKEN\"",
            self.login
        );
        let login = ("Log in", login);
        Commands {
            setup: Vec::from_iter((self.reader != url).then_some(login)),
            install: ("Add to the Gemfile of this project, and install", install),
            publish: ("Publish", publish),
        }
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::Visitor;
    use crate::samples::login;

    fn commands(id: &str, version: &str, members_only: bool) -> String {
        let id = PackageId::parse(id).expect("an ID");
        let login = login("alice");
        let visitor = Visitor {
            login: &login,
            admin: false,
        };
        let frame = Frame {
            members_only,
            visitor: Some(visitor),
            ..Frame::EXAMPLE
        };
        let commands = Commands::of(&frame, &id, version, &[]);
        let all = commands.setup.into_iter();
        let all = all.chain([commands.install, commands.publish]);
        all.map(|(_, command)| command)
            .collect::<Vec<_>>()
            .join("\n")
    }

    #[test]
    fn each_format_has_its_commands() {
        assert_snapshot!(commands("npm:@acme/ui", "1.0.0", false), @"
        npm login --auth-type legacy --registry https://crates.example.com/npm/ --scope @acme
        npm install @acme/ui@1.0.0
        npm publish
        ");
        assert_snapshot!(commands("npm:acme-ui", "1.0.0", false), @"
        npm login --auth-type legacy --registry https://crates.example.com/npm/
        npm install --allow-remote=root https://crates.example.com/npm/acme-ui/-/acme-ui-1.0.0.tgz
        npm publish --registry https://crates.example.com/npm/
        ");
        assert_snapshot!(commands("pypi:acme-kit", "1.0.0", true), @r#"
        pip install --index-url "https://alice:$TOKEN@crates.example.com/pypi/simple/" acme-kit==1.0.0
        uv publish --publish-url https://crates.example.com/pypi/ -u alice -p "$TOKEN"
        "#);
        assert_snapshot!(commands("go:example.com/acme/kit", "v1.2.0", false), @r#"
        go env -w GOPRIVATE="example.com/acme,$(go env GOPRIVATE)" GONOPROXY=none GOPROXY="https://crates.example.com/go,$(go env GOPROXY)"
        go get example.com/acme/kit@v1.2.0
        git archive --format zip v1.2.0 | curl -fu "alice:$TOKEN" -T - https://crates.example.com/go/example.com/acme/kit/@v/v1.2.0.zip
        "#);
        assert_snapshot!(commands("gem:acme_kit", "1.0.0-x86_64-linux", true), @r#"
        bundle config set --global https://crates.example.com/gems "alice:$TOKEN"
        bundle add acme_kit --version 1.0.0 --source https://crates.example.com/gems
        GEM_HOST_API_KEY="$TOKEN" gem push --host https://crates.example.com/gems acme_kit-1.0.0-x86_64-linux.gem
        "#);
        assert_snapshot!(commands("maven:com.acme:kit", "1.0", false), @"
        <settings>
          <servers>
            <server>
              <id>acme-crates</id>
              <username>alice</username>
              <password>${env.CRATEKEEPER_TOKEN}</password>
            </server>
          </servers>
        </settings>
        <repository>
          <id>acme-crates</id>
          <url>https://crates.example.com/maven/releases/</url>
        </repository>
        <dependency>
          <groupId>com.acme</groupId>
          <artifactId>kit</artifactId>
          <version>1.0</version>
        </dependency>
        mvn deploy -DaltDeploymentRepository=acme-crates::default::https://crates.example.com/maven/
        ");
    }

    #[test]
    fn builds_get_everything_from_here_if_they_can() {
        let id = PackageId::parse("maven:com.acme:kit").expect("an ID");
        let frame = Frame {
            serves_public_artifacts: true,
            ..Frame::EXAMPLE
        };
        let linux = [("classifier", "linux".to_owned())];
        let commands = Commands::of(&frame, &id, "1.0", &linux);
        let [(_, settings)] = &commands.setup[..] else {
            panic!("one file is enough");
        };
        assert!(settings.contains("<mirrorOf>*</mirrorOf>"), "{settings}");
        let dependency = commands.install.1;
        let expected = "<version>1.0</version>\n  <classifier>linux</classifier>\n";
        assert!(dependency.contains(expected), "{dependency}");
    }
}
