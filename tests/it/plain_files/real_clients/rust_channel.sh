# shellcheck shell=sh
# Packs $COMPONENTS of the toolchain in $TOOLCHAIN, and publishes them in `channel` as the stable Rust $VERSION of $DATE for $TARGET.

mkdir -p "channel/dist/$DATE"
manifest=channel/dist/channel-rust-stable.toml
names=""
parts=""
for component in $COMPONENTS; do
    names="$names\"$component\","
    parts="$parts{ pkg = \"$component\", target = \"$TARGET\" },"
done

# describe PACKAGE FILE HASH. rustup replaces this host with RUSTUP_DIST_SERVER.
describe() {
    printf '[pkg.%s]\nversion = "%s"\n[pkg.%s.target.%s]\navailable = true\n' "$1" "$VERSION" "$1" "$TARGET"
    printf 'url = "https://static.rust-lang.org/%s"\nhash = "%s"\n' "$2" "$3"
}

printf 'manifest-version = "2"\ndate = "%s"\n[profiles]\nminimal = [%s]\n' "$DATE" "$names" >"$manifest"
for component in $COMPONENTS; do
    name="$component-$VERSION-$TARGET"
    files="$TOOLCHAIN/lib/rustlib/manifest-$component-$TARGET"
    mkdir -p "$name/$component"
    echo 3 >"$name/rust-installer-version"
    echo "$component" >"$name/components"
    cp "$files" "$name/$component/manifest.in"
    cut -d : -f 2 "$files" | tar --directory "$TOOLCHAIN" --create --files-from - | tar --directory "$name/$component" --extract

    archive="dist/$DATE/$name.tar.gz"
    tar --create "$name" | gzip --fast >"channel/$archive"
    rm -r "$name"
    hash="$(sha256sum <"channel/$archive" | cut -d ' ' -f 1)"
    describe "$component" "$archive" "$hash" >>"$manifest"
done
# rustup only reads the components of this package.
describe rust "dist/$DATE/rust.tar.gz" "$hash" >>"$manifest"
echo "components = [$parts]" >>"$manifest"

(cd channel/dist && sha256sum channel-rust-stable.toml >channel-rust-stable.toml.sha256)
touch --date="$DATE" "$manifest" "$manifest.sha256"
