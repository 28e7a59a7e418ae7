//! The objects that commands about file packages, documentation and lists of contents name.

use super::{Command, CrateCommand, SbomChange, SbomCommand};
use crate::checksum::Checksum;
use crate::name::ObjectId;

impl Command {
    /// Names the object that contains the files with this checksum. The static files of rustdoc never get one.
    pub fn put_in_object(&mut self, checksum: Checksum, object: ObjectId) {
        match self {
            Command::Crate(CrateCommand::StoreDocs { docs, .. })
                if docs.pages.checksum == checksum =>
            {
                docs.pages.object = Some(object);
            }
            Command::Package(command) => {
                let uploads = command.change.uploads_mut().iter_mut();
                let files = uploads.flat_map(|upload| &mut upload.files);
                for file in files.filter(|file| file.checksum == checksum) {
                    file.object = Some(object);
                }
            }
            Command::Sbom(SbomCommand { change: SbomChange::Store { list, .. }, .. })
                if list.checksum == checksum =>
            {
                list.object = object
            }
            _ => {}
        }
    }
}
