//! Numbers, names, hashes and enums ⇄ the scalar types of protobuf.

use bytes::Bytes;
use cratekeeper_domain::{
    AdvisoryKind, AdvisoryPattern, CanonicalName, Checksum, ContentDigest, CrateName,
    DependencyKind, Ecosystem, IdentityHash, ImageName, Login, ManifestType, Mark, NameOwner,
    ObjectId, Owner, PackageId, PackedLines, Pattern, PublicId, PythonRange, QuotaLevel, RequestId,
    Requirement, Role, SbomOrigin, Scope, SessionId, Severity, Tag, TeamName, TokenHash, TokenId,
    TrustId, UpstreamCrateId, UpstreamName, Version, VersionRange, VersionSelection,
};

use crate::pb::event as pb;
use crate::{DecodeError, Wire};

wire! { bool, u32, u64, String => Self,
    |value| value.to_owned(),
    |wire, _| Ok(wire),
}

wire! {
    AdvisoryPattern, CanonicalName, CrateName, ImageName, Login, NameOwner, Owner, PackageId,
    Pattern, PythonRange, Requirement, SessionId, Tag, TeamName, TokenId, TrustId, UpstreamCrateId,
    UpstreamName, Version, VersionRange => String,
    |name| name.to_string(),
    |text, _| Ok(Self::parse(&text)?),
}

wire! { PublicId => String,
    |id| id.stored(),
    |text, _| Ok(Self::parse_stored(&text)?),
}

wire! { Ecosystem => String,
    |ecosystem| ecosystem.as_str().to_owned(),
    |text, field| Self::named(&text).ok_or(DecodeError::Field(field)),
}

wire! { Severity => String,
    |severity| severity.as_str().to_owned(),
    |text, _| Ok(Self::parse(&text)?),
}

// An advisory with an unknown severity counts as unrated.
wire! { Option<Severity> => String,
    |severity| severity.map_or("", Severity::as_str).to_owned(),
    |text, _| Ok(Severity::parse(&text).ok()),
}

impl<const N: usize> Wire<Bytes> for [u8; N] {
    fn to_wire(&self) -> Bytes {
        Bytes::copy_from_slice(self)
    }

    fn from_wire(wire: Bytes, field: &'static str) -> Result<Self, DecodeError> {
        wire[..].try_into().map_err(|_| DecodeError::Field(field))
    }
}

wire! { Checksum, IdentityHash, ObjectId, RequestId, TokenHash => Bytes,
    |value| value.0.to_wire(),
    |bytes, field| Wire::from_wire(bytes, field).map(Self),
}

// A file that is stored under its checksum has no object, and so no bytes here.
wire! { Option<ObjectId> => Bytes,
    |object| object.as_ref().map_or_else(Bytes::new, ObjectId::to_wire),
    |bytes, field| (!bytes.is_empty()).then(|| ObjectId::from_wire(bytes, field)).transpose(),
}

wire! { ContentDigest => Bytes,
    |digest| Bytes::copy_from_slice(digest.as_bytes()),
    |bytes, field| Self::from_bytes(&bytes).ok_or(DecodeError::Field(field)),
}

wire! { PackedLines => Bytes,
    |lines| Bytes::copy_from_slice(lines.as_bytes()),
    |bytes, _| Ok(Self::from_bytes(bytes.into())),
}

wire! { Vec<u8> => Bytes,
    |bytes| Bytes::copy_from_slice(bytes),
    |bytes, _| Ok(bytes.into()),
}

wire! { SbomOrigin => bool,
    |origin| *origin == Self::Worker,
    |by_worker, _| Ok(if by_worker { Self::Worker } else { Self::Publisher }),
}

wire! { VersionSelection => bool,
    |versions| *versions == Self::All,
    |all_versions, _| Ok(if all_versions { Self::All } else { Self::Prereleases }),
}

enumeration! { AdvisoryKind = pb::AdvisoryKind {
    Malicious, Vulnerable, Unsound, Unmaintained, Notice,
} }
enumeration! { DependencyKind = pb::DependencyKind { Normal, Build, Dev } }
enumeration! { ManifestType = pb::ManifestType {
    OciManifest, OciIndex, DockerManifest, DockerList,
} }
enumeration! { Mark = pb::VersionMark { Usable, Yanked, Removed } }
enumeration! { QuotaLevel = pb::QuotaLevel { Normal, Warning, Full } }
enumeration! { Role = pb::Role { Admin, Publisher, Reader } }
enumeration! { Scope = pb::Scope {
    PublishNew, PublishUpdate, Yank, ChangeOwners, Read, ReadMatching, Policy, Docs, Sbom, Admin,
} }
