//! The paths that clients of file packages request, for commands that act like these clients.

use cratekeeper_domain::Format;
use cratekeeper_domain::page_address::encode;

use crate::go::path::escape;
use crate::lock_file::Pin;

/// Returns the path of a file in this registry. For Maven and plain files, `file` begins with the directory of its
/// version. Empty for crates and images, which are not file packages.
pub fn file_path(format: Format, name: &str, file: &str) -> String {
    match format {
        Format::Npm => format!("npm/{name}/-/{file}"),
        Format::Pypi => format!("pypi/files/{name}/{file}"),
        Format::Maven => {
            let (group, artifact) = name.split_once(':').unwrap_or_default();
            format!("maven/{}/{artifact}/{file}", group.replace('.', "/"))
        }
        Format::Go => format!("go/{}/@v/{}", escape(name), escape(file)),
        Format::Gem => format!("gems/gems/{file}"),
        Format::File => format!("files/{name}/{}", encode(file)),
        Format::Crate | Format::Image => String::new(),
    }
}

/// Returns the path of the version list of a package in this registry. Empty for crates, images and plain files.
pub fn list_path(format: Format, name: &str) -> String {
    match format {
        Format::Npm => format!("npm/{name}"),
        Format::Pypi => format!("pypi/simple/{name}/"),
        Format::Maven => file_path(format, name, "maven-metadata.xml"),
        Format::Go => file_path(format, name, "list"),
        Format::Gem => format!("gems/info/{name}"),
        Format::Crate | Format::Image | Format::File => String::new(),
    }
}

/// Returns what a client requests below its index if its lock file has no URL. A path that ends with
/// a slash is a list of files. Empty for formats whose lock files have no pins.
pub fn pinned_path(pin: &Pin) -> String {
    let (name, file) = (&pin.name, pin.file.as_deref().unwrap_or_default());
    match pin.format {
        Format::Npm => {
            let without_scope = name.rsplit('/').next().unwrap_or(name);
            format!("{name}/-/{without_scope}-{}.tgz", pin.version)
        }
        Format::Pypi => format!("{name}/"),
        Format::Go => format!("{}/@v/{}", escape(name), escape(file)),
        Format::Gem => format!("gems/{file}"),
        Format::Crate | Format::Image | Format::Maven | Format::File => String::new(),
    }
}
