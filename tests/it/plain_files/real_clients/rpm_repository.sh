# shellcheck shell=sh
# Adds version $VERSION of the package `pump` to the RPM repository in `repository`. The package contains its version in /opt/pump.

cat >pump.spec <<END
Name: pump
Version: $VERSION
Release: 1+acme
Summary: Made by a test
License: MIT
BuildArch: noarch
%description
%install
install -d %{buildroot}/opt
echo $VERSION >%{buildroot}/opt/pump
%files
/opt/pump
END
rpmbuild --quiet -bb --define "_rpmdir $PWD/repository" --define "_tmppath $PWD" pump.spec
createrepo_c --quiet repository
touch --date="2020-01-01 + $VERSION minutes" repository/repodata/repomd.xml
