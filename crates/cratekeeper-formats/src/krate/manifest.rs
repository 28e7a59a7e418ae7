//! Fields of a packaged Cargo.toml that only pages need.

use toml::{Table, Value};

/// cargo uses the first of these files as the readme if the manifest names none.
const DEFAULT_READMES: [&str; 3] = ["README.md", "README.txt", "README"];

pub(super) struct Manifest {
    /// Paths at which the readme may be. The first that exists is the readme.
    pub(super) readmes: Vec<String>,
    /// True if the manifest describes a library, as those of current releases of cargo do.
    pub(super) names_library: bool,
    /// Programs that the manifest names.
    pub(super) programs: Vec<String>,
    /// True if cargo looks for programs that the manifest does not name.
    pub(super) finds_programs: bool,
    pub(super) description: Option<String>,
    pub(super) repository: Option<String>,
    pub(super) documentation: Option<String>,
}

impl Manifest {
    /// Parses a manifest that was accepted when it was published. Unknown values are ignored.
    pub(super) fn parse(text: &str) -> Manifest {
        let manifest: Table = text.parse().unwrap_or_default();
        // Manifests before 2015 call the section `project`.
        let package = manifest.get("package").or_else(|| manifest.get("project"));
        let field = |name: &str| package.and_then(|package| package.get(name));
        let text = |name: &str| Some(field(name)?.as_str()?.to_owned());
        let readmes = match field("readme") {
            Some(Value::String(path)) => vec![path.trim_start_matches("./").replace('\\', "/")],
            Some(Value::Boolean(false)) => Vec::new(),
            _ => DEFAULT_READMES.map(str::to_owned).to_vec(),
        };
        let programs = manifest.get("bin").and_then(Value::as_array);
        let names = programs.into_iter().flatten().filter_map(|program| {
            let name = program.get("name")?.as_str()?;
            Some(name.to_owned())
        });
        Manifest {
            readmes,
            names_library: manifest.contains_key("lib"),
            programs: names.collect(),
            finds_programs: field("autobins").and_then(Value::as_bool) != Some(false),
            description: text("description"),
            repository: text("repository"),
            documentation: text("documentation"),
        }
    }
}

/// Returns a link to the readme that the author's manifest names outside of the crate. cargo copies such a file, and changes its path.
pub(super) fn shared_readme(original: &str) -> Option<String> {
    let manifest: Table = original.parse().ok()?;
    match manifest.get("package")?.get("readme")? {
        Value::String(path) if path.contains("..") => Some(path.replace('\\', "/")),
        // `readme.workspace = true`. No packed file names the workspace's folder, which is usually the top of the repository.
        Value::Table(_) => Some("/README.md".to_owned()),
        _ => None,
    }
}
