//! The credentials that a pod has for its API server.

use super::application::{Application, failure};
use locklab_driver::RealError;
use locklab_virtual_time::{NodeId, World};
use std::path::Path;

/// Clients look in `/var/run`, which is a link to `/run`.
const SERVICE_ACCOUNT: &str = "/run/secrets/kubernetes.io/serviceaccount";

const KUBECONFIG: &str = "apiVersion: v1
kind: Config
current-context: test
clusters: [{name: test, cluster: {server: 'https://kube-apiserver:6443', certificate-authority: ca.crt}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: default}}]
users: [{name: test, user: {token: 'TOKEN'}}]
";

/// Gives the workers and the checks a service account and a kubeconfig, if there is an API server
/// with the files of the built-in one.
pub(crate) fn install_credentials(
    application: &Application,
    world: &mut World,
) -> Result<(), RealError> {
    let read = |name| {
        let slot = application.server_named("kube-apiserver")?;
        let path = application.topology.directory(slot).join(name);
        std::fs::read_to_string(world.node_path(NodeId(slot), path)).ok()
    };
    let Some((certificate, tokens)) = read("cert.pem").zip(read("tokens.csv")) else {
        return Ok(());
    };
    let token = tokens.split(',').next().unwrap_or_default();
    let kubeconfig = KUBECONFIG.replace("TOKEN", token);
    let files = [
        ("ca.crt", &*certificate),
        ("token", token),
        ("namespace", "default"),
        ("kubeconfig", &kubeconfig),
    ];
    for slot in application.slot(0)..=application.slot(application.workers.len()) {
        for (name, text) in files {
            let added = world.add_file(
                NodeId(slot),
                &Path::new(SERVICE_ACCOUNT).join(name),
                text.as_bytes(),
            );
            added.map_err(|why| failure("create a service account", why.to_string()))?;
        }
    }
    Ok(())
}
