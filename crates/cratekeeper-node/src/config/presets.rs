//! Well-known registries. Their name as the `index` of an upstream, such as `docker.io`, stands for their URL and the other keys that they need.
//! The sources of advisories about their packages are here, too.

use super::file::{ConfigFile, Policy, Upstream};

const RUSTSEC: &str = "https://codeload.github.com/rustsec/advisory-db/tar.gz/refs/heads/main";
const OSV: &str = "https://osv-vulnerabilities.storage.googleapis.com/";

pub(super) struct Preset {
    /// Name of the upstream that `--mirror` adds.
    pub(super) upstream: &'static str,
    /// What operators write as `index`. For images, it is also the host with which their names begin.
    pub(super) name: &'static str,
    pub(super) format: &'static str,
    index: &'static str,
    /// Separated by spaces, like `packages`.
    hosts: &'static str,
    packages: &'static str,
}

/// Google has other artifacts in the same groups in Maven Central, such as `com.google.android:annotations` and `firebase-admin`.
const GOOGLE_PACKAGES: &str = "android.arch.* androidx.* com.android:* com.android.* com.google.android.* com.google.ar:* com.google.ar.* \
    com.google.gms:* com.google.gms.* com.google.mlkit:* com.google.prefab:* com.google.testing.platform:* org.chromium.net:* \
    com.google.firebase.* com.google.firebase:p* com.google.firebase:firebase-ab* com.google.firebase:firebase-ads* \
    com.google.firebase:firebase-ai* com.google.firebase:firebase-an* com.google.firebase:firebase-ap* com.google.firebase:firebase-au* \
    com.google.firebase:firebase-b* com.google.firebase:firebase-c* com.google.firebase:firebase-d* com.google.firebase:firebase-e* \
    com.google.firebase:firebase-f* com.google.firebase:firebase-i* com.google.firebase:firebase-m* com.google.firebase:firebase-p* \
    com.google.firebase:firebase-s* com.google.firebase:firebase-v* com.google.ads.interactivemedia.* com.google.ads.mediation:* \
    com.google.ai.edge.* com.google.androidbrowserhelper:* com.google.mediapipe:* com.google.oboe:*";

/// The marker of a plugin names its code, which can be in any group. The last patterns are common plugins that Maven Central lacks.
const GRADLE_PACKAGES: &str = "*.gradle.plugin gradle.plugin.* com.gradle:* com.gradle.* org.gradle.* org.gradle:*-plugin \
    com.github.ben-manes:gradle-versions-plugin com.github.johnrengelman:shadow com.github.node-gradle:* com.github.spotbugs.snom:* \
    com.google.cloud.tools:jib-gradle-plugin io.freefair.gradle:* net.ltgt.gradle:* org.jlleitschuh.gradle:* org.sonarsource.scanner.gradle:*";

pub(super) const PRESETS: [Preset; 8] = [
    Preset::new("crates-io", "crates.io", "crate", "crates.io"),
    Preset::new("gems", "rubygems.org", "gem", "https://rubygems.org/"),
    Preset::new("hub", "docker.io", "image", "https://registry-1.docker.io/"),
    Preset::new("ghcr", "ghcr.io", "image", "https://ghcr.io/"),
    Preset::new("quay", "quay.io", "image", "https://quay.io/"),
    Preset::new("k8s", "registry.k8s.io", "image", "https://registry.k8s.io/"),
    Preset {
        packages: GOOGLE_PACKAGES,
        ..Preset::new(
            "google",
            "maven.google.com",
            "maven",
            "https://dl.google.com/dl/android/maven2/",
        )
    },
    Preset {
        hosts: "plugins-artifacts.gradle.org",
        packages: GRADLE_PACKAGES,
        ..Preset::new("gradle", "plugins.gradle.org", "maven", "https://plugins.gradle.org/m2/")
    },
];

impl Preset {
    const fn new(
        upstream: &'static str,
        name: &'static str,
        format: &'static str,
        index: &'static str,
    ) -> Preset {
        Preset { upstream, name, format, index, hosts: "", packages: "" }
    }

    /// Returns the preset that a section names, unless it has another format.
    pub(super) fn of(keys: &Upstream) -> Option<&'static Preset> {
        let name = keys.index.as_deref()?.trim();
        let preset = PRESETS.iter().find(|it| it.name.eq_ignore_ascii_case(name))?;
        let has_no_format = keys.format == Upstream::default().format;
        (has_no_format || keys.format == preset.format).then_some(preset)
    }

    /// Returns the section that names only this preset.
    pub(super) fn section(&self) -> Upstream {
        Upstream { index: Some(self.name.to_owned()), ..Upstream::default() }
    }
}

/// Returns a section with the keys of its preset. Lists that it has itself replace those of the preset.
pub(super) fn expanded(keys: &Upstream) -> Upstream {
    let Some(preset) = Preset::of(keys) else {
        return keys.clone();
    };
    let or_preset = |own: &[String], words: &str| match own {
        [] => words.split_whitespace().map(str::to_owned).collect(),
        _ => own.to_vec(),
    };
    // Only the operator decides which hosts get a token.
    let hosts = if keys.token_file.is_none() { preset.hosts } else { "" };
    let image_host = if preset.format == "image" { preset.name } else { "" };

    Upstream {
        format: preset.format.to_owned(),
        index: Some(preset.index.to_owned()),
        hosts: or_preset(&keys.hosts, hosts),
        packages: or_preset(&keys.packages, preset.packages),
        image_hosts: or_preset(&keys.image_hosts, image_host),
        ..keys.clone()
    }
}

/// Adds the public source of the advisories that an upstream of this format needs, unless the policy names one.
pub(super) fn add_advisories(policy: &mut Policy, format: &str) {
    let (key, source) = match format {
        "crate" => (&mut policy.advisories, RUSTSEC),
        "image" | "file" => return,
        _ => (&mut policy.osv, OSV),
    };
    key.get_or_insert_with(|| source.to_owned());
}

/// Sets the sources of advisories that online upstreams need, unless the operator has. Offline ones get theirs from bundles.
pub(super) fn imply_advisories(config: &mut ConfigFile) {
    for keys in config.upstream.values().filter(|keys| !keys.offline) {
        add_advisories(&mut config.policy, &expanded(keys).format);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::validate::upstream;

    fn expand(toml: &str) -> Upstream {
        expanded(&toml::from_str(toml).expect("known keys"))
    }

    #[test]
    fn a_preset_gives_only_keys_that_a_section_lacks() {
        let hub = expand("index = ' Docker.io'");
        assert_eq!(hub.format, "image");
        assert_eq!(hub.index.unwrap(), "https://registry-1.docker.io/");
        assert_eq!(hub.image_hosts, ["docker.io"]);

        let narrow = expand("index = 'maven.google.com'\nformat = 'maven'\npackages = ['a.*']");
        assert_eq!(narrow.packages, ["a.*"]);
        assert_eq!(expand("index = 'docker.io'\nformat = 'npm'").index.unwrap(), "docker.io");
        assert!(expand("index = 'plugins.gradle.org'\ntoken_file = '/token'").hosts.is_empty());
    }

    #[test]
    fn each_artifact_comes_from_the_repository_that_has_it() {
        let valid = |preset: &Preset| {
            let (keys, config) = (preset.section(), ConfigFile::default());
            upstream(preset.upstream, &keys, &config, "https://registry.example.com").unwrap()
        };
        let [.., google, gradle] = PRESETS.each_ref().map(valid);
        for (name, expected) in [
            ("androidx.core:core", "google"),
            ("com.android.application:com.android.application.gradle.plugin", "google"),
            ("com.google.firebase:firebase-auth", "google"),
            ("org.example.lint:org.example.lint.gradle.plugin", "gradle"),
            ("com.google.ads.mediation:unity", "google"),
            ("org.gradle:test-retry-gradle-plugin", "gradle"),
            ("com.github.ben-manes:gradle-versions-plugin", "gradle"),
            ("com.github.ben-manes.caffeine:caffeine", "neither"),
            ("com.google.firebase:firebase-admin", "neither"),
            ("com.google.android:annotations", "neither"),
            ("com.google.guava:guava", "neither"),
        ] {
            let found = match (google.fit(name), gradle.fit(name)) {
                (None, None) => "neither",
                (first, second) if first > second => "google",
                _ => "gradle",
            };
            assert_eq!(found, expected, "{name}");
        }
    }
}
