//! Manifests, references into configuration files, and the way in which replicas are operated.

wrack_cases::tests!("deployments.cases");
