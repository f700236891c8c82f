# Three nodes that share one address for viewers:
#
#   kubectl apply --filename kubernetes.yml
#   kubectl exec horahora-0 -- horahora login          prints a login link for this node
#   kubectl port-forward horahora-0 8080               lets a browser on this computer open it; create your account there
#
# Each node has its own identity, disk and accounts. To share the work, put them into one group: run `horahora group create NAME --public` and
# `horahora invite GROUP` on horahora-0, then `horahora join TICKET` on the others. Let everybody watch public videos (Users page), so
# that viewers can use any node. Users with an account stay on one node for a day, by their IP address.
# Behind an ingress, add --trusted-proxies with its addresses. The service never tries a second node, as nginx does in docs/reference/DEPLOYMENT.md.
#
# Replace the names of the image and the host below. node/Dockerfile builds the image.
apiVersion: v1
kind: Service
metadata:
  name: horahora
spec:
  # Nodes find each other through this service, even before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: horahora }
  ports:
    - { name: nodes, port: 4150 }
---
apiVersion: v1
kind: Service
metadata:
  name: horahora-page
spec:
  selector: { app: horahora }
  sessionAffinity: ClientIP
  sessionAffinityConfig: { clientIP: { timeoutSeconds: 86400 } }
  ports:
    - { name: page, port: 80, targetPort: page }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: horahora
spec:
  serviceName: horahora
  replicas: 3
  selector:
    matchLabels: { app: horahora }
  template:
    metadata:
      labels: { app: horahora }
    spec:
      # Interrupted jobs resume after a restart. Open responses get some seconds to finish.
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch }
      containers:
        - name: node
          image: images.example.org/horahora:0.5.0
          args: [run, --name, $(NAME), --hosts, archive.example.org, --peer, /dns4/horahora-0.horahora/tcp/4150, --no-mdns]
          env:
            - name: NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - { name: page, containerPort: 8080 }
            - { name: nodes, containerPort: 4150 }
          startupProbe: { httpGet: { path: /healthz, port: page }, periodSeconds: 5, failureThreshold: 720 }
          livenessProbe: { httpGet: { path: /healthz, port: page }, periodSeconds: 20, timeoutSeconds: 10 }
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 4Gi }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 500Gi } }
