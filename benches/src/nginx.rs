//! Debian's nginx as a file server: the baseline for all reads.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use super::garage::Garage;
use super::process::{Process, free_address, listening};

/// What makes files a registry of npm packages, Python packages and images. Files in `npm` can have compressed copies.
const LOCATIONS: &str = "\
location /npm/ { gzip_static on; default_type application/json; }
location /pypi/simple/ { index index.json; default_type application/vnd.pypi.simple.v1+json; }
location /slow/ { limit_rate 5m; access_log slow.log; }
location = /readyz { return 200; access_log off; }
location = /v2/ { return 200; }
location ~ ^/v2/.*/manifests/ { default_type application/vnd.oci.image.manifest.v1+json; }
";

/// A self-signed certificate for this machine, and its key.
pub(crate) struct Certificate {
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

impl Certificate {
    pub(crate) fn write(directory: &Path) -> anyhow::Result<Certificate> {
        let pair =
            rcgen::generate_simple_self_signed(["localhost".to_owned(), "127.0.0.1".to_owned()])?;
        let files = Certificate {
            certificate: directory.join("certificate.pem"),
            key: directory.join("key.pem"),
        };
        std::fs::write(&files.certificate, pair.cert.pem())?;
        std::fs::write(&files.key, pair.signing_key.serialize_pem())?;
        Ok(files)
    }
}

pub(crate) struct Nginx {
    pub(crate) http: SocketAddr,
    pub(crate) https: SocketAddr,
    root: PathBuf,
    _process: Process,
}

impl Nginx {
    /// Serves the files in `root`, and those of the `bucket` at a [`Garage::web`] under `/stored/`, or through a cache under `/cached/`.
    /// It logs each request, as a node does.
    pub(crate) async fn start(
        scratch: &Path,
        root: &Path,
        certificate: &Certificate,
        bucket: Option<SocketAddr>,
        cpus: Option<&str>,
    ) -> anyhow::Result<Nginx> {
        let (http, https) = (free_address()?, free_address()?);
        let config = scratch.join("nginx.conf");
        let shown = |path: &Path| path.display().to_string();
        let (upstream, passed_on) =
            bucket.map(|web| before_bucket(scratch, web)).unwrap_or_default();
        std::fs::write(
            &config,
            format!(
                "daemon off;\nmaster_process off;\nuser root;\npid {scratch}/nginx.pid;\nerror_log {scratch}/nginx.error;\n\
                 events {{ worker_connections 4096; }}\n\
                 http {{\n\
                 access_log {scratch}/access.log; open_file_cache max=10000 inactive=1h;\n\
                 sendfile on; tcp_nopush on; tcp_nodelay on; etag on;\n\
                 keepalive_timeout 75; keepalive_requests 1000000000; default_type text/plain; types {{ }}\n\
                 client_body_temp_path {scratch}/body; proxy_temp_path {scratch}/proxy; fastcgi_temp_path {scratch}/fastcgi;\n\
                 uwsgi_temp_path {scratch}/uwsgi; scgi_temp_path {scratch}/scgi;\n\
                 {upstream}server {{ listen {http} backlog=4096; listen {https} ssl http2; root {root};\n\
                 ssl_certificate {certificate}; ssl_certificate_key {key}; ssl_protocols TLSv1.2 TLSv1.3;\n\
                 http2_max_concurrent_streams 256;\n{LOCATIONS}{passed_on}}}\n}}\n",
                scratch = shown(scratch),
                root = shown(root),
                certificate = shown(&certificate.certificate),
                key = shown(&certificate.key),
            ),
        )?;
        let arguments = ["-c", &shown(&config), "-p", &shown(scratch)];
        let log = scratch.join("nginx.log");
        let process = Process::start(Path::new("/usr/sbin/nginx"), &arguments, cpus, &log)?;
        listening(http).await?;
        listening(https).await?;
        Ok(Nginx { http, https, root: root.to_owned(), _process: process })
    }
}

impl Nginx {
    /// The ETag that nginx gives to a file. It consists of the file's time and size.
    pub(crate) fn etag(&self, path: &str) -> anyhow::Result<String> {
        use std::os::unix::fs::MetadataExt;
        let metadata = std::fs::metadata(self.root.join(path.trim_start_matches('/')))?;
        Ok(format!("\"{:x}-{:x}\"", metadata.mtime(), metadata.len()))
    }
}

/// Returns the lines for `http` and for `server` with which nginx serves a bucket. A file that is deleted from `files` is gone immediately.
fn before_bucket(scratch: &Path, web: SocketAddr) -> (String, String) {
    let (cache, host) = (scratch.join("nginx-cache"), Garage::host());
    let upstream = format!(
        "upstream stored {{ server {web}; keepalive 16; }}\n\
         proxy_cache_path {} levels=1:2 keys_zone=bucket:10m inactive=1d use_temp_path=off;\n",
        cache.display()
    );
    let locations = format!(
        "proxy_set_header Host {host}; proxy_http_version 1.1; proxy_set_header Connection \"\";\n\
         proxy_set_header Authorization \"\";\n\
         location /stored/ {{ proxy_pass http://stored/; proxy_max_temp_file_size 0; }}\n\
         location /cached/ {{ proxy_pass http://stored/; proxy_cache bucket; proxy_cache_valid 200 1d; proxy_cache_lock on;\n\
         proxy_ignore_headers Cache-Control Expires Vary; }}\n\
         location /files/ {{ open_file_cache off; }}\n"
    );
    (upstream, locations)
}
