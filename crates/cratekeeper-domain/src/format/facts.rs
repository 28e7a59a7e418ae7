//! The table of constant facts about formats. Shared code asks for a fact instead of naming a format.

/// One row of the table, which [`Format::facts`](super::Format::facts) returns.
pub struct FormatFacts {
    /// Text before the colon of an ID. Crates have none.
    pub prefix: &'static str,
    /// What people call a package.
    pub noun: &'static str,
    /// A valid ID, for error messages and pages.
    pub example: &'static str,
    /// Name in a list of formats.
    pub title: &'static str,
    /// Text of the tile on pages.
    pub letters: &'static str,
    /// What people call the clients.
    pub clients: &'static str,
    /// Words for the format in lists of affected versions, separated by spaces.
    pub synonyms: &'static str,
    /// Name in reports of OSV, and of their directory in the database.
    pub ecosystem: &'static str,
    /// Package types that an import reads from Artifactory. The first is also part of its URLs.
    pub artifactory_types: &'static [&'static str],
    /// Package type that an import reads from Gitea.
    pub gitea_type: Option<&'static str>,
    /// Repository format that an import reads from Nexus.
    pub nexus_type: Option<&'static str>,

    /// Prefix of the paths that clients request from this registry.
    pub root: &'static str,
    /// What follows `root` in the URL that people give to their clients.
    pub index_suffix: &'static str,

    /// Whether publishers can create a package outside of all namespaces, because no client confuses it with a public one.
    pub has_open_names: bool,
    /// Whether names are paths, and the owners of a package also own the names below it.
    pub has_nested_names: bool,
    /// Whether the registry never opens the files: they have no readme, contents, comparison, license or dependencies.
    pub is_opaque: bool,
    /// Whether each path of an upstream is a public package. It has no version list, and never competes with an own package.
    pub mirrors_paths: bool,

    /// Whether a version can exist for several platforms, which follow a hyphen: `1.0-java`.
    pub has_platforms: bool,
    /// Whether clients derive the only file of a version from its exact spelling.
    pub has_one_file_per_version: bool,
    /// Whether a file name belongs to only one version of a package.
    pub has_unique_file_names: bool,
    /// Whether rules name versions with a [`VersionRange`](crate::VersionRange).
    pub has_comparison_ranges: bool,
    /// Whether versions follow SemVer, without a `v` before them.
    pub has_plain_semver: bool,
    /// Whether a `v` at the beginning belongs to a version: the tag `v1.2` of an image is not `1.2`.
    pub keeps_leading_v: bool,
    /// Whether a package usually requires one version of another, instead of a range.
    pub requires_one_version: bool,

    /// Whether clients compare other hashes of files than SHA-256.
    pub compares_other_hashes: bool,
    /// Whether clients require the MD5 of a version list as its ETag.
    pub has_md5_etags: bool,
    /// Whether clients get `root` itself, without a path below it.
    pub requests_root: bool,
    /// Whether builds need different files of the same version.
    pub chooses_files: bool,
    /// Whether a build with a lock file also reads the version lists of other dependencies.
    pub needs_lists_despite_lock: bool,
    /// Whether clients cannot find a yanked version, even if they ask for exactly this one.
    pub hides_yanked: bool,
    /// Whether a build fails if its lock file names a yanked version.
    pub yank_breaks_builds: bool,
    /// What a yank means for builds. Images have no yank.
    pub yank_effect: Option<&'static str>,
    /// Why a version meets a rule about install scripts.
    pub install_scripts: &'static str,

    /// Description of the URL of an upstream, for errors.
    pub expected_index: &'static str,
    /// Whether the token file of an upstream can contain `USER:PASSWORD`.
    pub accepts_passwords: bool,
    /// Whether an upstream lacks every version that its list omits.
    pub has_complete_lists: bool,
    /// Whether lists name no files, so that `Prober::probe` must ask the upstream about each one.
    pub is_probed: bool,
    /// Whether only the files of a public version reveal its license.
    pub license_is_in_files: bool,
    /// Whether only the file of a public version reveals its install scripts.
    pub scripts_are_in_files: bool,
    /// Whether OSV has the advisories. Crates have another source, and images and plain files none.
    pub is_in_osv: bool,
}

pub(super) static CRATE: FormatFacts = FormatFacts {
    prefix: "",
    noun: "crate",
    example: "anvils",
    title: "Crates",
    letters: "rs",
    clients: "cargo",
    synonyms: "crate crates crates.io cargo rust",
    ecosystem: "",
    artifactory_types: &[],
    gitea_type: None,
    nexus_type: None,

    root: "/index",
    index_suffix: "/",

    has_open_names: true,
    has_nested_names: false,
    is_opaque: false,
    mirrors_paths: false,

    has_platforms: false,
    has_one_file_per_version: false,
    has_unique_file_names: true,
    has_comparison_ranges: false,
    has_plain_semver: true,
    keeps_leading_v: false,
    requires_one_version: false,

    compares_other_hashes: false,
    has_md5_etags: false,
    requests_root: false,
    chooses_files: false,
    needs_lists_despite_lock: false,
    hides_yanked: false,
    yank_breaks_builds: false,
    yank_effect: Some(
        "cargo no longer chooses a yanked version. Builds whose Cargo.lock names it still get it, and cargo shows no reason.",
    ),
    install_scripts: "it runs scripts when it is installed",

    expected_index: "\"crates.io\" or \"sparse+https://…/\"",
    accepts_passwords: false,
    // cargo resolves no version that the index lacks.
    has_complete_lists: true,
    is_probed: false,
    license_is_in_files: false,
    scripts_are_in_files: false,
    is_in_osv: false,
};

pub(super) static IMAGE: FormatFacts = FormatFacts {
    prefix: "image",
    noun: "image",
    example: "image:platform/api",
    title: "Images",
    letters: "oci",
    clients: "docker",
    synonyms: "docker oci",
    ecosystem: "image",
    artifactory_types: &[],
    gitea_type: None,
    nexus_type: None,

    root: "/v2",
    index_suffix: "/",

    has_open_names: true,
    has_nested_names: false,
    is_opaque: false,
    mirrors_paths: false,

    has_platforms: false,
    has_one_file_per_version: false,
    has_unique_file_names: true,
    has_comparison_ranges: false,
    has_plain_semver: false,
    keeps_leading_v: true,
    requires_one_version: false,

    compares_other_hashes: false,
    has_md5_etags: false,
    requests_root: false,
    chooses_files: false,
    needs_lists_despite_lock: false,
    hides_yanked: false,
    yank_breaks_builds: false,
    yank_effect: None,
    install_scripts: "it runs scripts when it is installed",

    expected_index: "the URL of an image registry, such as \"https://registry.example.net/\"",
    accepts_passwords: true,
    // A list has only tags, and a digest outlasts them.
    has_complete_lists: false,
    is_probed: false,
    license_is_in_files: false,
    scripts_are_in_files: false,
    is_in_osv: false,
};

pub(super) static NPM: FormatFacts = FormatFacts {
    prefix: "npm",
    noun: "npm package",
    example: "npm:@acme/ui",
    title: "npm",
    letters: "js",
    clients: "npm",
    synonyms: "npm npmjs npmjs.com npmjs.org javascript js node node.js nodejs",
    ecosystem: "npm",
    artifactory_types: &["npm"],
    gitea_type: Some("npm"),
    nexus_type: Some("npm"),

    root: "/npm",
    index_suffix: "/",

    has_open_names: false,
    has_nested_names: false,
    is_opaque: false,
    mirrors_paths: false,

    has_platforms: false,
    has_one_file_per_version: true,
    has_unique_file_names: true,
    has_comparison_ranges: false,
    has_plain_semver: true,
    keeps_leading_v: false,
    requires_one_version: false,

    compares_other_hashes: true,
    has_md5_etags: false,
    requests_root: false,
    chooses_files: false,
    needs_lists_despite_lock: false,
    hides_yanked: true,
    yank_breaks_builds: false,
    yank_effect: Some(
        "npm no longer finds a yanked version. Builds whose lock file names it still get it.",
    ),
    install_scripts: "it runs scripts when it is installed",

    expected_index: "the URL that `npm config get registry` prints",
    accepts_passwords: false,
    // npm resolves no version that the list lacks.
    has_complete_lists: true,
    is_probed: false,
    license_is_in_files: false,
    scripts_are_in_files: false,
    is_in_osv: true,
};

pub(super) static PYPI: FormatFacts = FormatFacts {
    prefix: "pypi",
    noun: "Python package",
    example: "pypi:acme-kit",
    title: "Python",
    letters: "py",
    clients: "pip, uv",
    synonyms: "pypi pypi.org python pip",
    ecosystem: "PyPI",
    artifactory_types: &["pypi"],
    gitea_type: Some("pypi"),
    nexus_type: Some("pypi"),

    root: "/pypi",
    index_suffix: "/simple/",

    has_open_names: false,
    has_nested_names: false,
    is_opaque: false,
    mirrors_paths: false,

    has_platforms: false,
    has_one_file_per_version: false,
    has_unique_file_names: true,
    has_comparison_ranges: false,
    has_plain_semver: false,
    keeps_leading_v: false,
    requires_one_version: false,

    compares_other_hashes: false,
    has_md5_etags: false,
    requests_root: false,
    chooses_files: true,
    needs_lists_despite_lock: false,
    hides_yanked: false,
    yank_breaks_builds: false,
    yank_effect: Some(
        "pip and uv no longer choose a yanked version. Builds that name exactly this version still get it.",
    ),
    install_scripts: "it has no wheel, so installing it runs its code",

    expected_index: "the index URL of pip, such as \"https://…/simple/\"",
    accepts_passwords: false,
    // Lists come from the database of versions: see `packaging/utils.py` in pypi/warehouse.
    has_complete_lists: true,
    is_probed: false,
    license_is_in_files: true,
    scripts_are_in_files: false,
    is_in_osv: true,
};

pub(super) static MAVEN: FormatFacts = FormatFacts {
    prefix: "maven",
    noun: "Maven artifact",
    example: "maven:com.acme:kit",
    title: "Maven",
    letters: "mvn",
    clients: "Maven, Gradle",
    synonyms: "maven gradle java",
    ecosystem: "Maven",
    artifactory_types: &["maven", "gradle"],
    gitea_type: Some("maven"),
    nexus_type: Some("maven2"),

    root: "/maven",
    index_suffix: "/",

    has_open_names: false,
    has_nested_names: false,
    is_opaque: false,
    mirrors_paths: false,

    has_platforms: false,
    has_one_file_per_version: false,
    // Each version has a folder.
    has_unique_file_names: false,
    has_comparison_ranges: true,
    has_plain_semver: false,
    keeps_leading_v: true,
    requires_one_version: true,

    compares_other_hashes: true,
    has_md5_etags: false,
    requests_root: false,
    chooses_files: true,
    needs_lists_despite_lock: false,
    hides_yanked: false,
    yank_breaks_builds: false,
    yank_effect: Some(
        "Maven's ranges and LATEST no longer choose a yanked version. Most builds name a version, and still get it.",
    ),
    install_scripts: "it runs scripts when it is installed",

    expected_index: "the URL of a Maven repository, such as \"https://…/maven2/\"",
    accepts_passwords: true,
    // Maven Central has lost versions from its lists, and kept their files: gwtproject/gwt#9722,
    // spring-cloud/spring-cloud-build#223.
    has_complete_lists: false,
    is_probed: true,
    license_is_in_files: true,
    scripts_are_in_files: false,
    is_in_osv: true,
};

pub(super) static GO: FormatFacts = FormatFacts {
    prefix: "go",
    noun: "Go module",
    example: "go:example.com/acme/kit",
    title: "Go",
    letters: "go",
    clients: "go",
    synonyms: "go golang",
    ecosystem: "Go",
    artifactory_types: &["go"],
    gitea_type: Some("go"),
    nexus_type: Some("go"),

    root: "/go",
    index_suffix: "",

    has_open_names: false,
    has_nested_names: true,
    is_opaque: false,
    mirrors_paths: false,

    has_platforms: false,
    has_one_file_per_version: false,
    has_unique_file_names: true,
    has_comparison_ranges: true,
    has_plain_semver: false,
    keeps_leading_v: true,
    requires_one_version: true,

    compares_other_hashes: false,
    has_md5_etags: false,
    requests_root: false,
    chooses_files: false,
    needs_lists_despite_lock: false,
    hides_yanked: false,
    yank_breaks_builds: false,
    yank_effect: Some(
        "go no longer chooses a yanked version. Builds whose go.mod names it still get it.",
    ),
    install_scripts: "it runs scripts when it is installed",

    expected_index: "the first URL that `go env GOPROXY` prints, without `,direct`",
    accepts_passwords: true,
    // The proxy returns 404 for a list if the repository is unreachable (golang/go#57185) or deleted
    // (#37079), and keeps serving the versions. It takes malware down with 403 instead (#80655).
    has_complete_lists: false,
    is_probed: true,
    license_is_in_files: false,
    scripts_are_in_files: false,
    is_in_osv: true,
};

pub(super) static GEM: FormatFacts = FormatFacts {
    prefix: "gem",
    noun: "gem",
    example: "gem:acme_kit",
    title: "Ruby",
    letters: "rb",
    clients: "gem",
    synonyms: "gem gems rubygems ruby",
    ecosystem: "RubyGems",
    artifactory_types: &["gems"],
    gitea_type: Some("rubygems"),
    nexus_type: Some("rubygems"),

    root: "/gems",
    index_suffix: "/",

    has_open_names: false,
    has_nested_names: false,
    is_opaque: false,
    mirrors_paths: false,

    has_platforms: true,
    has_one_file_per_version: true,
    has_unique_file_names: true,
    has_comparison_ranges: true,
    has_plain_semver: false,
    keeps_leading_v: false,
    requires_one_version: false,

    compares_other_hashes: false,
    has_md5_etags: true,
    requests_root: true,
    chooses_files: false,
    needs_lists_despite_lock: true,
    hides_yanked: true,
    yank_breaks_builds: true,
    yank_effect: Some(
        "Bundler no longer finds a yanked version. Builds whose Gemfile.lock names it fail.",
    ),
    install_scripts: "it builds an extension when it is installed",

    expected_index: "the URL that `gem sources` prints",
    accepts_passwords: true,
    // Lists come from the database of versions: see `gem_info.rb` in rubygems/rubygems.org.
    has_complete_lists: true,
    is_probed: false,
    license_is_in_files: true,
    scripts_are_in_files: true,
    is_in_osv: true,
};

pub(super) static FILE: FormatFacts = FormatFacts {
    prefix: "file",
    noun: "file package",
    example: "file:firmware/pump",
    title: "Files",
    letters: "bin",
    clients: "curl",
    synonyms: "",
    ecosystem: "",
    artifactory_types: &["generic"],
    gitea_type: None,
    nexus_type: Some("raw"),

    root: "/files",
    index_suffix: "/",

    has_open_names: true,
    has_nested_names: true,
    is_opaque: true,
    mirrors_paths: true,

    has_platforms: false,
    has_one_file_per_version: false,
    has_unique_file_names: false,
    has_comparison_ranges: false,
    has_plain_semver: false,
    keeps_leading_v: true,
    requires_one_version: false,

    compares_other_hashes: false,
    has_md5_etags: false,
    requests_root: false,
    chooses_files: true,
    needs_lists_despite_lock: false,
    hides_yanked: false,
    yank_breaks_builds: false,
    yank_effect: Some(
        "`latest` no longer resolves to a yanked version. Builds that name exactly this version still get it.",
    ),
    install_scripts: "it runs scripts when it is installed",

    expected_index: "the URL of a directory, such as \"https://apt.example.net/debian/\"",
    accepts_passwords: true,
    has_complete_lists: false,
    is_probed: false,
    license_is_in_files: false,
    scripts_are_in_files: false,
    is_in_osv: false,
};
