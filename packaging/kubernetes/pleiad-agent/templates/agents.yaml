apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "pleiad.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name | quote }}
  # All replicas generate their keys at once, so that one request adds them to the team.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "pleiad.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "pleiad.labels" . | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "pleiad.labels" . | nindent 20 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: join
          {{- include "pleiad.container" . | nindent 10 }}
          command: [/usr/bin/pleiad-pod-join, /etc/pleiad/team/invitation.json]
          args: {{ toJson .Values.collateralArgs }}
      containers:
        - name: agent
          {{- include "pleiad.container" . | nindent 10 }}
          args:
            - --socket-dir=/run/pleiad-agent/sockets
            - "--listen=[::]:8200"
            - --metrics=0.0.0.0:9443
            - --tls-cert=/etc/pleiad/tls/tls.crt
            - --tls-key=/etc/pleiad/tls/tls.key
            - --policy=/etc/pleiad/team/transit.json
            - {{ print "--logins=" .Values.logins | quote }}
            {{- if or .Values.kv (regexMatch "(^| )--kv(-v1)?[= ]" (join " " .Values.extraArgs)) }}
            - --kv-policy=/etc/pleiad/team/kv.json
            {{- end }}
            {{- range .Values.kv }}
            - {{ print "--kv=" . | quote }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - {name: https, containerPort: 8200}
            - {name: metrics, containerPort: 9443}
          # Only readiness depends on the vaults, since a restart would not bring them back.
          startupProbe:
            httpGet: {scheme: HTTPS, port: https, path: /v1/sys/init}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /v1/sys/init}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /v1/sys/health}
            timeoutSeconds: 10
          # The agent keeps serving while the Service stops sending it connections.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
        - name: collateral
          {{- include "pleiad.container" . | nindent 10 }}
          command: [/usr/bin/pleiad-pod-collateral]
          args: {{ toJson .Values.collateralArgs }}
      volumes:
        - name: sockets
          emptyDir: {medium: Memory}
        - name: team
          secret: {secretName: {{ quote .Values.teamSecret }}, defaultMode: 0440}
        - name: tls
          secret: {secretName: {{ quote .Values.tlsSecret }}, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: folder}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage }}}
