//! The job that publishes a package from a trusted pipeline, to copy into the file of that pipeline.

use cratekeeper_domain::{Format, PackageId};
use maud::{Html, html};

use crate::setup::{copyable, setup_address};
use crate::{CiKind, Frame, PipelineFields};

const TOKEN: &str = "CRATEKEEPER_TOKEN";

/// What differs between formats.
struct Steps {
    /// Container in which GitLab runs the job.
    image: &'static str,
    /// Variables in which the client expects its token.
    tokens: Vec<String>,
    /// Other variables, as lines of YAML.
    variables: Vec<String>,
    commands: Vec<String>,
}

/// Shows the job. `file` is that of the pipeline.
pub(super) fn job(frame: &Frame<'_>, id: &PackageId, kind: CiKind, file: &str) -> Html {
    let name = if file == PipelineFields::ALL_FILES { kind.usual_file() } else { file };
    let (path, text) = match kind {
        CiKind::GitLab => (name.to_owned(), for_gitlab(frame, id)),
        CiKind::GitHub => (format!(".github/workflows/{name}"), for_github(frame, id)),
    };
    html! {
        (copyable(&path, &text))
        @match id.format() {
            Format::Maven => p.muted { "Commit the " code { "settings.xml" } " of the " a href=(setup_address(Format::Maven)) { "setup of Maven" } ", too. It contains no secret." },
            Format::Image if kind == CiKind::GitLab => p.muted { "The runner needs access to a Docker engine." },
            _ => {}
        }
    }
}

fn for_gitlab(frame: &Frame<'_>, id: &PackageId) -> String {
    let Steps { image, tokens, variables, commands } = Steps::of(frame, id, "$CI_COMMIT_TAG");
    let url = frame.public_url;
    let mut text =
        format!("publish:\n  image: {image}\n  rules:\n    - if: $CI_COMMIT_TAG\n  id_tokens:");
    text.extend(tokens.iter().map(|token| format!("\n    {token}:\n      aud: {url}")));
    if !variables.is_empty() {
        text += &format!("\n  variables:{}", lines("    ", &variables));
    }
    format!("{text}\n  script:{}", lines("    - ", &commands))
}

/// GitHub's identity tokens expire after five minutes, so the job exchanges its token first. npm does that itself.
fn for_github(frame: &Frame<'_>, id: &PackageId) -> String {
    let Steps { tokens, variables, commands, .. } = Steps::of(frame, id, "$GITHUB_REF_NAME");
    let start = "on:\n  push:\n    tags: [\"v*\"]\njobs:\n  publish:\n    runs-on: ubuntu-latest\n    \
                 permissions: { contents: read, id-token: write }\n    steps:\n      - uses: actions/checkout@v5";
    let run = format!("\n      - run: |{}", lines("          ", &commands));
    if id.format() == Format::Npm {
        return format!(
            "{start}\n      - uses: actions/setup-node@v5\n        with: {{ node-version: 26 }}{run}"
        );
    }

    let secrets =
        tokens.iter().map(|token| format!("{token}: ${{{{ steps.login.outputs.token }}}}"));
    let environment = lines("          ", &Vec::from_iter(secrets.chain(variables)));
    let url = frame.public_url;
    format!(
        "{start}\n      - uses: rust-lang/crates-io-auth-action@v1 # works for all formats\n        id: login\n        with:\n          url: {url}\
         {run}\n        env:{environment}"
    )
}

fn lines(indent: &str, items: &[String]) -> String {
    items.iter().flat_map(|item| ["\n", indent, item]).collect()
}

impl Steps {
    fn new<const N: usize>(image: &'static str, token: &str, commands: [String; N]) -> Steps {
        Steps {
            image,
            tokens: vec![token.to_owned()],
            variables: Vec::new(),
            commands: commands.into(),
        }
    }

    /// `tag` is the variable with the name of the Git tag.
    fn of(frame: &Frame<'_>, id: &PackageId, tag: &str) -> Steps {
        let (url, host, registry, name) =
            (frame.public_url, frame.host(), frame.registry, id.name());
        match id.format() {
            Format::Crate => Steps::of_crate(frame),
            Format::Npm => Steps::new(
                "node:26",
                "NPM_ID_TOKEN",
                [format!("npm publish --registry {url}/npm/")],
            ),
            Format::Pypi => {
                let publish =
                    format!("uv publish --publish-url {url}/pypi/ -u job -p \"${TOKEN}\"");
                Steps::new(
                    "python:3",
                    TOKEN,
                    ["pip install uv".to_owned(), "uv build".to_owned(), publish],
                )
            }
            Format::Image => {
                let login =
                    format!("echo \"${TOKEN}\" | docker login {host} -u job --password-stdin");
                let image = format!("\"{host}/{name}:{tag}\"");
                Steps::new(
                    "docker:cli",
                    TOKEN,
                    [login, format!("docker build -t {image} ."), format!("docker push {image}")],
                )
            }
            Format::Maven => {
                let target = format!("-DaltDeploymentRepository={registry}::default::{url}/maven/");
                Steps::new(
                    "maven:3",
                    TOKEN,
                    [format!("mvn --settings settings.xml deploy {target}")],
                )
            }
            Format::Go => {
                let upload =
                    format!("curl -fu \"job:${TOKEN}\" -T - \"{url}/go/{name}/@v/{tag}.zip\"");
                Steps::new("golang:1", TOKEN, [format!("git archive --format zip HEAD | {upload}")])
            }
            Format::Gem => {
                let build = format!("gem build {name}.gemspec --output {name}.gem");
                Steps::new(
                    "ruby:3",
                    "GEM_HOST_API_KEY",
                    [build, format!("gem push --host {url}/gems {name}.gem")],
                )
            }
            Format::File => {
                let version = format!("${{{}#v}}", tag.trim_start_matches('$'));
                let target = format!("\"{url}/files/{name}/{version}/\"");
                let upload =
                    format!("curl --fail-with-body -u \"job:${TOKEN}\" -T YOUR_FILE {target}");
                Steps::new("buildpack-deps:curl", TOKEN, [upload])
            }
        }
    }

    /// With these variables, the repository needs a configuration for cargo only to use the mirror.
    fn of_crate(frame: &Frame<'_>) -> Steps {
        let registry = frame.registry;
        let prefix = format!("CARGO_REGISTRIES_{}", registry.to_uppercase().replace('-', "_"));
        let publish = format!("cargo publish --registry {registry}");
        let mut steps = Steps::new("rust:1", &format!("{prefix}_TOKEN"), [publish]);
        steps.variables = vec![
            format!("{prefix}_INDEX: sparse+{}/index/", frame.public_url),
            format!("{prefix}_CREDENTIAL_PROVIDER: cargo:token"),
        ];

        if frame.members_only && frame.public_formats.contains(&Format::Crate) {
            steps.tokens.push(format!("{prefix}_MIRROR_TOKEN"));
            steps.variables.push(format!("{prefix}_MIRROR_CREDENTIAL_PROVIDER: cargo:token"));
        }
        steps
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(text: &str) -> PackageId {
        PackageId::parse(text).expect("an ID")
    }

    #[test]
    fn a_job_on_gitlab_uses_its_identity_token() {
        let expected = "publish:
  image: rust:1
  rules:
    - if: $CI_COMMIT_TAG
  id_tokens:
    CARGO_REGISTRIES_ACME_CRATES_TOKEN:
      aud: https://crates.example.com
  variables:
    CARGO_REGISTRIES_ACME_CRATES_INDEX: sparse+https://crates.example.com/index/
    CARGO_REGISTRIES_ACME_CRATES_CREDENTIAL_PROVIDER: cargo:token
  script:
    - cargo publish --registry acme-crates";
        assert_eq!(for_gitlab(&Frame::EXAMPLE, &id("anvils")), expected);
    }

    #[test]
    fn a_job_also_sends_its_token_to_a_mirror_that_needs_one() {
        let frame =
            Frame { members_only: true, public_formats: &[Format::Crate], ..Frame::EXAMPLE };
        let [gitlab, github] = [for_gitlab, for_github].map(|job| job(&frame, &id("anvils")));

        assert!(gitlab.contains("_CRATES_MIRROR_TOKEN:\n      aud: https://"), "{gitlab}");
        assert!(github.contains("_CRATES_MIRROR_TOKEN: ${{ steps.login."), "{github}");
    }

    #[test]
    fn a_tag_becomes_a_version_that_can_be_the_latest() {
        let job = for_gitlab(&Frame::EXAMPLE, &id("file:firmware/pump"));
        let end = r#" "https://crates.example.com/files/firmware/pump/${CI_COMMIT_TAG#v}/""#;
        assert!(job.ends_with(end), "{job}");
    }

    #[test]
    fn a_job_on_github_exchanges_its_token_unless_the_client_does() {
        let gem = for_github(&Frame::EXAMPLE, &id("gem:kit"));
        let end = "
          url: https://crates.example.com
      - run: |
          gem build kit.gemspec --output kit.gem
          gem push --host https://crates.example.com/gems kit.gem
        env:
          GEM_HOST_API_KEY: ${{ steps.login.outputs.token }}";
        assert!(gem.ends_with(end), "{gem}");
        let npm = for_github(&Frame::EXAMPLE, &id("npm:@acme/ui"));
        assert!(npm.contains("id-token: write") && !npm.contains("env:"));
    }
}
