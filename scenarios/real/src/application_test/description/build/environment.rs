//! Which variables of the user's shell a build gets.

use crate::application_test::description::config::AppFile;

/// What compilers and package managers need to find themselves and their registries, in any case.
/// `*` stands for any text.
const FOR_TOOLS: &str = "PATH HOME USER LOGNAME SHELL TERM TZ LANG LANGUAGE LC_* TMPDIR CI NO_COLOR \
    XDG_*_HOME HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY SSL_CERT_FILE SSL_CERT_DIR \
    REQUESTS_CA_BUNDLE CURL_CA_BUNDLE GIT_SSL_* NETRC \
    CC CXX AR CFLAGS CXXFLAGS CPPFLAGS LDFLAGS CPATH LIBRARY_PATH LD_LIBRARY_PATH PKG_CONFIG_* \
    ASDF_* MISE_*_DIR MISE_*_VERSION NIX_* CONDA_PREFIX \
    PIP_* UV_* POETRY_* PIPENV_* PDM_* PYENV_* PYTHONHOME \
    NPM_CONFIG_* NPM_TOKEN NODE_AUTH_TOKEN NODE_EXTRA_CA_CERTS NODE_OPTIONS YARN_* PNPM_* \
    COREPACK_* NVM_* VOLTA_HOME BUN_CONFIG_* BUN_INSTALL DENO_DIR DENO_CERT \
    GOROOT GOPATH GOPROXY GONOPROXY GOPRIVATE GOSUMDB GONOSUMDB GOINSECURE GOAUTH GOFLAGS GOCACHE \
    GOMODCACHE GOTOOLCHAIN GOENV CGO_* \
    CARGO_HOME CARGO_HTTP_* CARGO_NET_* CARGO_REGISTRIES_* RUSTUP_* RUSTFLAGS \
    JAVA_HOME JAVA_TOOL_OPTIONS M2_HOME MAVEN_HOME MAVEN_OPTS MAVEN_ARGS MVNW_* GRADLE_HOME \
    GRADLE_USER_HOME GRADLE_OPTS GEM_HOME GEM_PATH BUNDLE_* RBENV_* COMPOSER_* DOTNET_ROOT \
    NUGET_PACKAGES";

/// Those of them that serve to publish, or that would install somewhere else.
const NOT_FOR_TOOLS: &str = "UV_PUBLISH_* PDM_PUBLISH_* POETRY_PYPI_TOKEN_* PIP_TARGET PIP_PREFIX \
    PIP_ROOT PIP_USER PIP_PYTHON UV_PYTHON UV_SYSTEM_PYTHON UV_PROJECT* NPM_CONFIG_GLOBAL \
    NPM_CONFIG_LOCATION BUNDLE_PATH BUNDLE_GEMFILE";

const ADDRESSES: &str = "*_URL *_URI *_DSN *HOST *HOSTS *_ADDR *_ADDRESS *_ENDPOINT *_ENDPOINTS";

fn matches(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        Some((start, end)) => name.strip_prefix(start).is_some_and(|it| it.ends_with(end)),
        None => pattern == name,
    }
}

pub(super) fn is_inherited(file: &AppFile, name: &str, value: &str) -> bool {
    let is_among = |list: &str| list.split(' ').any(|it| matches(it, &name.to_uppercase()));
    if is_among(FOR_TOOLS) && !is_among(NOT_FOR_TOOLS) {
        return true;
    }
    match &file.build_env {
        Some(listed) => listed.iter().any(|it| matches(it, name)),
        // If the application has its own address, the build must not use the real one.
        None => {
            let is_replaced = file.all_variables().any(|(own, it)| own == name && it.0 != value);
            !(is_replaced && (is_among(ADDRESSES) || value.contains("://")))
        }
    }
}
