# Runs .ci/run. For a version tag, also publishes the chart and the signed images, with SBOM and
# provenance attestations, to ghcr.io/OWNER/REPOSITORY.
name: CI
on:
  push: {branches: [main], tags: ["v*"]}
  pull_request:
permissions: {contents: read}
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - uses: actions/setup-python@v5
        with: {python-version: "3.11"}
      - uses: actions/setup-go@v5
        with: {go-version-file: services/emporium_tools/go/helm/go.mod, cache: false}
      - uses: mamba-org/setup-micromamba@v2 # provides the pinned Helm 3, Helm 4 and providers
        with: {init-shell: none}
      - name: Enable the tests that run documented commands in a network namespace
        run: |
          sudo apt-get -qq update
          sudo apt-get -qq install -y socat
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/cache@v4
        with:
          path: ~/.cache/emporium/k8s
          key: tools-${{ runner.arch }}-${{ hashFiles('services/emporium_tools/**') }}
          restore-keys: tools-${{ runner.arch }}-
      - uses: hashicorp/setup-terraform@v3
        with: {terraform_wrapper: false}
      - run: .ci/run
        env: {PYTHON: python3.11} # the oldest supported version; the images run 3.14
      - run: make chart-check-full terraform-check-full test-long
        if: startsWith(github.ref, 'refs/tags/v')
  publish:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test
    runs-on: ubuntu-latest
    permissions: {contents: read, packages: write, id-token: write}
    steps:
      - uses: actions/checkout@v4
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: sigstore/cosign-installer@v4.1.2
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env: {TOKEN: "${{ github.token }}"}
      - run: echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
      - run: docker buildx bake -f images/docker-bake.hcl --push --metadata-file "$RUNNER_TEMP/images.json"
        env:
          REVISION: ${{ github.sha }}
          SOURCE: ${{ github.server_url }}/${{ github.repository }}
      - run: |
          jq -r '.[] | ."image.name" + "@" + ."containerimage.digest"' "$RUNNER_TEMP/images.json" |
            xargs -n 1 cosign sign --yes
      - run: make chart-push
