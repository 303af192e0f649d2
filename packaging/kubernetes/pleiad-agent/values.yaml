# The image that packaging/kubernetes/build-oci built, with its tag or digest. It is required.
image: ""
imagePullSecrets: []

# Each replica generates its own member key, which the team must add.
replicas: 2

# The Secret with invitation.json, transit.json and kv.json. It is mounted at /etc/pleiad/team.
teamSecret: pleiad-team
# The Secret of the type kubernetes.io/tls with the agents' certificate.
tlsSecret: pleiad-tls

# The name of the team's approved logins document.
logins: main
# The paths of the KV mounts.
kv: [secret]
# Further options of pleiad-agent(1).
extraArgs: []
# Options of `pleiad collateral fetch` for vaults on SGX or SEV-SNP, such as --intel-url=PCCS and --amd-url=CACHE.
collateralArgs: []

# Each replica's volume, which holds its folder and its member key.
storage: 1Gi
storageClass: ""

resources:
  requests: {cpu: 100m, memory: 128Mi}
# An image has one architecture, amd64 or arm64, and the pods must run on nodes of that one.
nodeSelector: {kubernetes.io/arch: amd64}
tolerations: []
