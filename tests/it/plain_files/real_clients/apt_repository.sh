# shellcheck shell=sh
# Writes the states 1 to $STATES of a signed apt repository to directories with these names, and its public key to `key.gpg`. State N has
# version N+dfsg~1 of three packages, each in the layout with its name: `flat`, `detached` (no `InRelease`) and `hashed` (with `by-hash`).

# The agent's socket needs a short path.
GNUPGHOME="$(mktemp -d)"
export GNUPGHOME
trap 'gpgconf --kill gpg-agent; rm -rf "$GNUPGHOME"' EXIT
gpg --batch --quiet --passphrase '' --quick-generate-key Tests ed25519 sign never
gpg --export >key.gpg

# pack NAME DIRECTORY
pack() {
    mkdir -p "../package/DEBIAN" "$2"
    chmod 755 ../package/DEBIAN
    printf 'Package: %s\nVersion: %s+dfsg~1\nArchitecture: all\nMaintainer: Tests\nDescription: made by a test\n' "$1" "$state" >../package/DEBIAN/control
    dpkg-deb -Zgzip --build ../package "$2" >/dev/null
}

# release DIRECTORY [OPTION…]
release() {
    directory="$1"
    shift
    rm -f "$directory/Release" "$directory/InRelease" "$directory/Release.gpg"
    apt-ftparchive -o "APT::FTPArchive::Release::Codename=${directory#dists/}" "$@" release "$directory" >../Release
    mv ../Release "$directory"
}

mkdir 0
for state in $(seq "$STATES"); do
    cp -a $((state - 1)) "$state"
    cd "$state" || exit

    pack flat flat
    (cd flat && apt-ftparchive packages . | gzip >Packages.gz)
    for layout in detached hashed; do
        pack "$layout" "pool/$layout"
        mkdir -p "dists/$layout/main/binary-all"
        apt-ftparchive packages "pool/$layout" | gzip >"dists/$layout/main/binary-all/Packages.gz"
    done
    # apt looks for the hash of the unpacked index, too.
    find . -name Packages.gz -exec gunzip --keep --force {} +

    release flat
    release dists/detached
    release dists/hashed -o APT::FTPArchive::DoByHash=true -o APT::FTPArchive::By-Hash-Keep="$STATES"
    gpg --batch --clearsign --output flat/InRelease flat/Release
    gpg --batch --detach-sign --armor --output dists/detached/Release.gpg dists/detached/Release
    gpg --batch --clearsign --output dists/hashed/InRelease dists/hashed/Release

    # Servers tell states apart by whole seconds.
    find . -type f -exec touch --date="2020-01-01 + $state minutes" {} +
    cd ..
done
