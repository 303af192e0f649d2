apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "pleiad.labels" . | nindent 4 }}
spec:
  selector: {{- include "pleiad.labels" . | nindent 4 }}
  ports:
    - {name: https, port: 8200, targetPort: https}
