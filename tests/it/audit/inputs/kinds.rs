//! Each kind of input, with the forms that its entries can have. `NAME` stands for a package, and `URL` for an address with a password.

/// The entry has a finding, and is not among the unchecked ones.
pub(super) const CHECKED: &str = "checked";
/// The entry adds no code of others to the project, so no answer names it.
pub(super) const PROJECT: &str = "project";

/// The name of a file, its text, the text of each entry around its `FORM`, and the forms with their outcomes.
pub(super) type InputKind =
    (&'static str, &'static str, &'static str, &'static [(&'static str, &'static str)]);

const PACKAGE_URLS: &[(&str, &str)] = &[
    (CHECKED, "pkg:npm/NAME@1.0.0?download_url=URL"),
    (CHECKED, "pkg:maven/org.a/NAME@1.0.0"),
    ("no_version", "pkg:pypi/NAME@latest"),
    ("no_version", "pkg:gem/NAME"),
    ("no_ecosystem", "pkg:nuget/NAME@1.0.0"),
    ("no_url", "pkg:maven/NAME@1.0.0"),
    ("no_version", "pkg:maven/org.a/NAME@1.%2B"),
    ("no_ecosystem", "pkg:generic/NAME@1.0.0"),
    ("guessed_name", "pkg:deb/debian/NAME@1.0.0?distro=debian-99"),
    ("no_url", "URL"),
];

pub(super) const INPUT_KINDS: &[InputKind] = &[
    (
        "bom.json",
        r#"{"bomFormat": "CycloneDX", "components": [ENTRIES]}"#,
        r#"{"name": "NAME", "purl": "FORM"}"#,
        PACKAGE_URLS,
    ),
    (
        "bom.xml",
        "<bom><components>ENTRIES</components></bom>",
        "<component><name>NAME</name><purl>FORM</purl></component>",
        PACKAGE_URLS,
    ),
    (
        "app.spdx.json",
        r#"{"spdxVersion": "SPDX-2.3", "packages": [ENTRIES]}"#,
        r#"{"name": "NAME", "externalRefs": [{"referenceLocator": "FORM"}]}"#,
        PACKAGE_URLS,
    ),
    (
        "package-lock.json",
        r#"{"lockfileVersion": 3, "packages": {ENTRIES}}"#,
        "FORM",
        &[
            (
                CHECKED,
                r#""node_modules/NAME": {"version": "1.0.0", "resolved": "URL/NAME/-/NAME-1.0.0.tgz"}"#,
            ),
            (
                CHECKED,
                r#""node_modules/NAME": {"version": "1.0.0", "resolved": "URL/NAME/download/NAME-1.0.0.tgz"}"#,
            ),
            (CHECKED, r#""node_modules/NAME": {"version": "1.0.0", "inBundle": true}"#),
            (
                "no_registry",
                r#""node_modules/NAME": {"version": "1.0.0", "resolved": "git+URL/a.git#0123"}"#,
            ),
            (
                "no_registry",
                r#""node_modules/NAME": {"version": "1.0.0", "resolved": "file:a.tgz"}"#,
            ),
            ("no_version", r#""node_modules/NAME": {"optional": true}"#),
            (PROJECT, r#""node_modules/NAME": {"version": "1.0.0", "link": true}"#),
        ],
    ),
    (
        "npm-shrinkwrap.json",
        r#"{"lockfileVersion": 1, "dependencies": {ENTRIES}}"#,
        "FORM",
        &[
            (CHECKED, r#""alias-NAME": {"version": "npm:NAME@1.0.0"}"#),
            ("no_registry", r#""NAME": {"version": "git+URL/a.git"}"#),
            (PROJECT, r#""NAME": {"version": "file:../a"}"#),
        ],
    ),
    (
        "pnpm-lock.yaml",
        "lockfileVersion: '9.0'\npackages:\nENTRIES",
        "FORM",
        &[
            (CHECKED, "  NAME@1.0.0:"),
            (CHECKED, "  NAME@URL/a_b-1.0.0.tgz:\n    version: 1.0.0"),
            ("no_registry", "  NAME@git+URL/a.git#0123:\n    version: 1.0.0"),
            ("no_registry", "  NAME@file:a_b.tgz:"),
            (PROJECT, "  NAME@file:a:"),
        ],
    ),
    (
        "old-pnpm-lock.yaml",
        "lockfileVersion: '6.0'\npackages:\nENTRIES",
        "FORM",
        &[
            (CHECKED, "  /NAME@1.0.0(a@2.0.0):\n    dependencies:\n      name: 3.0.0"),
            (CHECKED, "  npm.example/NAME@1.0.0:\n    name: NAME\n    version: 1.0.0"),
            ("no_registry", "  git.example/a/NAME/0123:\n    name: NAME\n    version: 1.0.0"),
            (PROJECT, "  file:@a/NAME:\n    name: NAME"),
        ],
    ),
    (
        "yarn.lock",
        "ENTRIES",
        "FORM",
        &[
            (
                CHECKED,
                "\"NAME@^1\":\n  version \"1.0.0\"\n  resolved \"URL/NAME/download/NAME-1.0.0.tgz#ab\"",
            ),
            (CHECKED, "\"NAME@npm:1.0.0\":\n  version: 1.0.0\n  resolution: \"NAME@npm:1.0.0\""),
            ("no_registry", "\"NAME@a/b\":\n  version \"1.0.0\"\n  resolved \"URL/tar.gz/0123\""),
            (
                "no_registry",
                "\"NAME@URL/a.git#commit=0123\":\n  version: 1.0.0\n  resolution: \"NAME@URL/a.git#commit=0123\"",
            ),
            (
                PROJECT,
                "\"NAME@workspace:a\":\n  version: 1.0.0\n  resolution: \"NAME@workspace:a\"",
            ),
        ],
    ),
    (
        "bun.lock",
        r#"{"lockfileVersion": 1, "packages": {ENTRIES}}"#,
        "FORM",
        &[
            (CHECKED, r#""NAME": ["NAME@1.0.0", "URL/a"]"#),
            ("no_registry", r#""NAME": ["NAME@URL/a.tgz"]"#),
            (PROJECT, r#""NAME": ["NAME@workspace:a"]"#),
        ],
    ),
    (
        "deno.lock",
        r#"{"version": "4", "npm": {ENTRIES}}"#,
        "FORM",
        &[(CHECKED, r#""NAME@1.0.0_a@2.0.0": {}"#)],
    ),
    (
        "jsr-deno.lock",
        r#"{"version": "4", "jsr": {ENTRIES}}"#,
        "FORM",
        &[("no_registry", r#""@a/NAME@1.0.0": {}"#)],
    ),
    (
        "uv.lock",
        "ENTRIES",
        "FORM",
        &[
            (
                CHECKED,
                "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = { registry = 'URL' }",
            ),
            (
                "no_registry",
                "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = { git = 'URL' }",
            ),
            (
                "no_registry",
                "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = { path = 'a.whl' }",
            ),
            (PROJECT, "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = { editable = '.' }"),
        ],
    ),
    (
        "poetry.lock",
        "ENTRIES",
        "FORM",
        &[
            (
                CHECKED,
                "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = { type = 'legacy', url = 'URL' }",
            ),
            (
                "no_registry",
                "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = { type = 'url', url = 'URL' }",
            ),
            (
                PROJECT,
                "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = { type = 'directory', url = 'a' }",
            ),
        ],
    ),
    (
        "pdm.lock",
        "ENTRIES",
        "FORM",
        &[
            (CHECKED, "[[package]]\nname = 'NAME'\nversion = '1.0.0'\n"),
            ("no_registry", "[[package]]\nname = 'NAME'\nversion = '1.0.0'\ngit = 'URL'"),
            (PROJECT, "[[package]]\nname = 'NAME'\nversion = '1.0.0'\npath = '../a'"),
        ],
    ),
    (
        "pylock.toml",
        "ENTRIES",
        "FORM",
        &[
            (CHECKED, "[[packages]]\nname = 'NAME'\nversion = '1.0.0'\n"),
            (
                "no_registry",
                "[[packages]]\nname = 'NAME'\nversion = '1.0.0'\narchive = { url = 'URL' }",
            ),
            (PROJECT, "[[packages]]\nname = 'NAME'\nversion = '1.0.0'\ndirectory = { path = 'a' }"),
        ],
    ),
    (
        "Pipfile.lock",
        r#"{"_meta": {}, "default": {ENTRIES}}"#,
        "FORM",
        &[
            (CHECKED, r#""NAME": {"version": "==1.0.0"}"#),
            ("no_registry", r#""NAME": {"git": "URL"}"#),
            ("no_registry", r#""NAME": {"git": "URL", "version": "==1.0.0"}"#),
            (PROJECT, r#""NAME": {"path": "."}"#),
        ],
    ),
    (
        "requirements.txt",
        "ENTRIES",
        "FORM",
        &[
            (CHECKED, "NAME==1.0.0"),
            ("no_registry", "NAME[a] @ git+URL/a"),
            ("no_registry", "git+URL/NAME.git@main"),
            ("no_registry", "--editable=git+URL/a#egg=NAME"),
            ("no_registry", "URL/NAME.whl?key=hunter2"),
            ("no_registry", "./wheels/NAME-1.0-py3-none-any.whl"),
            (PROJECT, "-e ./NAME"),
        ],
    ),
    (
        "requirements.lock",
        "ENTRIES",
        "FORM",
        &[(CHECKED, "NAME==1.0.0\n    # via a"), (PROJECT, "-e file:NAME")],
    ),
    (
        "go.sum",
        "ENTRIES",
        "FORM",
        &[
            (CHECKED, "a.example/NAME v1.0.0 h1:a="),
            (PROJECT, "a.example/NAME v1.0.0/go.mod h1:a="),
        ],
    ),
    (
        "Gemfile.lock",
        "ENTRIES\nDEPENDENCIES",
        "FORM",
        &[
            (CHECKED, "GEM\n  remote: URL\n  specs:\n    NAME (1.0.0)"),
            ("no_registry", "GIT\n  remote: URL\n  specs:\n    NAME (1.0.0)"),
            (PROJECT, "PATH\n  remote: URL\n  specs:\n    NAME (1.0.0)"),
        ],
    ),
    (
        "gems.locked",
        "GEM\n  specs:\nENTRIES\nDEPENDENCIES",
        "FORM",
        &[(CHECKED, "    NAME (1.0.0-java)")],
    ),
    (
        "verification-metadata.xml",
        "<verification-metadata>ENTRIES</verification-metadata>",
        "FORM",
        &[
            (
                CHECKED,
                "<component group='org.a' name='NAME' version='1.0.0'><artifact name='a.jar'/></component>",
            ),
            (
                "no_registry",
                "<component group='' name='NAME' version='1.0.0'><artifact name='a.zip'/></component>",
            ),
        ],
    ),
    ("checksums.sha256", "ENTRIES", "FORM", &[(CHECKED, "ab  org/a/NAME/1.0.0/a.jar")]),
    ("images.txt", "ENTRIES", "FORM", &[("no_ecosystem", "hub/NAME:1")]),
    (
        "Cargo.lock",
        "ENTRIES",
        "FORM",
        &[
            (CHECKED, "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = 'sparse+URL/'"),
            ("no_registry", "[[package]]\nname = 'NAME'\nversion = '1.0.0'\nsource = 'git+URL'"),
            (PROJECT, "[[package]]\nname = 'NAME'\nversion = '1.0.0'\n"),
        ],
    ),
];
