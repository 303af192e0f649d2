{{- define "pleiad.labels" -}}
app.kubernetes.io/name: pleiad-agent
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* What all containers share. */}}
{{- define "pleiad.container" -}}
image: {{ required "set image to the image that packaging/kubernetes/build-oci built" .Values.image | quote }}
resources: {{ toJson .Values.resources }}
# Some storage drivers make a volume writable by everyone, but only this pod mounts it.
env:
  - {name: PLEIAD_TRUSTED_DIR, value: /var/lib/pleiad-agent}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: folder, mountPath: /var/lib/pleiad-agent}
  - {name: sockets, mountPath: /run/pleiad-agent}
  - {name: team, mountPath: /etc/pleiad/team, readOnly: true}
  - {name: tls, mountPath: /etc/pleiad/tls, readOnly: true}
{{- end }}
