//! Builds small wheels and their source archives in memory, and the form that uploads them.

use std::io::Write;

use flate2::Compression;
use flate2::write::DeflateEncoder;
use rawzip::{CompressionMethod, ZipArchiveWriter};
use reqwest::Method;

use crate::client::{Answer, Client, Publishable, Upload};
use crate::python_file::PythonFile;
use crate::tar_bytes::Tar;

const BOUNDARY: &str = "end-of-a-part";

/// A source archive builds itself, so that clients need no other package for it.
const PYPROJECT: &str =
    "[build-system]\nrequires = []\nbuild-backend = \"backend\"\nbackend-path = [\".\"]\n";
const BACKEND: &str = "import glob, shutil

def build_wheel(wheel_directory, config_settings=None, metadata_directory=None):
    [wheel] = glob.glob('*.whl')
    shutil.copy(wheel, wheel_directory)
    return wheel
";

/// A pure Python package with one module.
#[derive(Debug, Clone)]
pub struct Wheel {
    pub name: String,
    pub version: String,
    /// More fields of its metadata, such as `Requires-Dist`.
    fields: String,
    source: String,
    tag: String,
}

impl Wheel {
    pub fn new(name: &str, version: &str) -> Wheel {
        Wheel {
            name: name.to_owned(),
            version: version.to_owned(),
            fields: String::new(),
            source: format!("VERSION = \"{version}\"\n"),
            tag: "py3-none-any".to_owned(),
        }
    }

    /// Adds a field to the metadata.
    #[must_use]
    pub fn field(mut self, name: &str, value: &str) -> Wheel {
        self.fields += &format!("{name}: {value}\n");
        self
    }

    /// Sets the content of the module, so that the same version can have different bytes.
    #[must_use]
    pub fn source(mut self, source: &str) -> Wheel {
        source.clone_into(&mut self.source);
        self
    }

    /// Sets the systems that the wheel is for, such as `cp312-cp312-win_amd64`, so that a version can have several.
    #[must_use]
    pub fn tag(mut self, tag: &str) -> Wheel {
        tag.clone_into(&mut self.tag);
        self
    }

    fn module(&self) -> String {
        self.name.replace(['-', '.'], "_")
    }

    pub fn file_name(&self) -> String {
        format!("{}-{}-{}.whl", self.module(), self.version, self.tag)
    }

    pub fn metadata(&self) -> String {
        format!(
            "Metadata-Version: 2.1\nName: {}\nVersion: {}\nSummary: Made by a test\n{}",
            self.name, self.version, self.fields
        )
    }

    /// Returns a source archive of the same version, from which clients build this wheel.
    pub fn source_archive(&self) -> PythonFile {
        let directory = format!("{}-{}", self.module(), self.version);
        let path = |name: &str| format!("{directory}/{name}");
        let archive = Tar::new()
            .file(&path("PKG-INFO"), self.metadata().as_bytes())
            .file(&path("pyproject.toml"), PYPROJECT.as_bytes())
            .file(&path("backend.py"), BACKEND.as_bytes())
            .file(&path(&self.file_name()), &self.bytes());
        PythonFile {
            name: format!("{directory}.tar.gz"),
            bytes: archive.tarball().into(),
            metadata: None,
            ..self.into()
        }
    }

    pub fn bytes(&self) -> Vec<u8> {
        let module = self.module();
        let info = format!("{module}-{}.dist-info", self.version);
        let description = format!(
            "Wheel-Version: 1.0\nGenerator: tests\nRoot-Is-Purelib: true\nTag: {}\n",
            self.tag
        );
        let files = [
            (format!("{module}.py"), self.source.as_str()),
            (format!("{info}/METADATA"), &self.metadata()),
            (format!("{info}/WHEEL"), &description),
        ];
        let record = format!("{info}/RECORD");
        let paths = files.iter().map(|(path, _)| path).chain([&record]);
        let list: String = paths.map(|path| format!("{path},,\n")).collect();
        let files = files.iter().map(|(path, content)| (path.as_str(), *content));
        zip(&files.chain([(&*record, &*list)]).collect::<Vec<_>>())
    }

    /// The content type of all forms.
    pub fn form_type() -> String {
        format!("multipart/form-data; boundary={BOUNDARY}")
    }

    /// The body of the request that uploads the wheel.
    pub fn form(&self) -> Vec<u8> {
        let fields = [
            (":action", "file_upload"),
            ("name", self.name.as_str()),
            ("version", self.version.as_str()),
        ];
        upload_form(&fields, &self.file_name(), &self.bytes())
    }
}

impl From<&Wheel> for PythonFile {
    fn from(wheel: &Wheel) -> PythonFile {
        let mut fields = wheel.fields.lines();
        let requires_python = fields.find_map(|line| line.strip_prefix("Requires-Python: "));
        PythonFile {
            package: wheel.name.to_lowercase().replace(['_', '.'], "-"),
            version: wheel.version.clone(),
            name: wheel.file_name(),
            bytes: wheel.bytes().into(),
            metadata: Some(wheel.metadata()),
            requires_python: requires_python.map(str::to_owned),
        }
    }
}

/// Builds an archive of these paths and texts.
pub fn zip(files: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = ZipArchiveWriter::new(Vec::new());
    for (path, content) in files {
        let file = archive.new_file(path);
        // uv unpacks compressed files while they arrive.
        let file = file.compression_method(CompressionMethod::DEFLATE);
        let (mut entry, config) = file.start().expect("the path is valid");
        let packed = DeflateEncoder::new(&mut entry, Compression::default());
        let mut writer = config.wrap(packed);
        let written = writer.write_all(content.as_bytes());
        written.expect("memory is writable");
        let (packed, descriptor) = writer.finish().expect("memory is writable");
        packed.finish().expect("memory is writable");
        entry.finish(descriptor).expect("memory is writable");
    }
    archive.finish().expect("memory is writable")
}

/// Builds a form as twine does.
pub fn upload_form(fields: &[(&str, &str)], file_name: &str, file: &[u8]) -> Vec<u8> {
    let mut form = String::new();
    for (name, value) in fields {
        form += &format!(
            "--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n"
        );
    }
    form += &format!(
        "--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"content\"; filename=\"{file_name}\"\r\n\r\n"
    );
    let end = format!("\r\n--{BOUNDARY}--\r\n");
    [form.as_bytes(), file, end.as_bytes()].concat()
}

fn upload_of(form: Vec<u8>) -> Upload {
    Upload::new(Method::POST, "/pypi/", form).content_type(&Wheel::form_type())
}

impl Publishable for Wheel {
    fn upload(&self) -> Upload {
        upload_of(self.form())
    }
}

impl Client {
    pub async fn publish_python_form(&self, form: Vec<u8>) -> Answer {
        self.upload(upload_of(form)).await
    }
}
