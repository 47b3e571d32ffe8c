# kubectl apply -k deploy/kubernetes, from Kubernetes 1.28 on.  Put the image's name and your storage class in here.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [controller.yaml, broker.yaml]
images:
  - name: weir
    newName: weir
    newTag: 0.4.0
