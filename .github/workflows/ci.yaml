# Runs .ci/run on Linux, and the demo, a store, the shop and the first lesson on macOS.
# Every week runs the full suite, and for a version tag or on request the release suite.
# For a version tag, then publishes the chart and the signed images, with SBOM and
# provenance attestations, to ghcr.io/OWNER/REPOSITORY, and the Python packages as a GitHub release.
name: CI
on:
  push: {branches: [main], tags: ["v*"]}
  pull_request:
  schedule: [{cron: "17 3 * * 0"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  test:
    strategy:
      fail-fast: false
      matrix: # a job can last six hours, so the release suite is divided
        command: >-
          ${{ fromJSON((startsWith(github.ref, 'refs/tags/v') || github.event_name == 'workflow_dispatch')
          && '[".ci/run", "make test-release TESTS=k8s-tests/tests", "make test-packages test SUITE=release",
          "make test-packages test-platforms SUITE=release"]'
          || github.event_name == 'schedule' && '["make test-full"]' || '[".ci/run"]') }}
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0}
      - uses: actions/setup-python@v7
        with: {python-version: "3.15"}
      - run: python images/release.py check "$GITHUB_REF_NAME"
        if: startsWith(github.ref, 'refs/tags/v')
      - uses: actions/setup-go@v7
        with: {go-version-file: services/emporium_tools/go/helm/go.mod, cache: false}
      - uses: actions/setup-node@v7
        with: {node-version: "26"}
      - uses: mamba-org/setup-micromamba@v3 # provides the pinned Helm 3, Helm 4 and providers
        with: {init-shell: none}
      - name: Enable the tests that run documented commands in a network namespace
        run: |
          sudo apt-get -qq update
          sudo apt-get -qq install -y socat
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/cache@v6
        with:
          path: ~/.cache/emporium/k8s
          key: tools-${{ runner.arch }}-${{ hashFiles('services/emporium_tools/**') }}
          restore-keys: tools-${{ runner.arch }}-
      - uses: hashicorp/setup-terraform@v4
        with: {terraform_wrapper: false}
      - name: Run the tests as root, with their own cluster and container engine
        run: |
          sudo systemctl stop docker.socket docker.service
          sudo ip link delete docker0
          sudo rm -f "$(command -v kind)" "$(command -v docker)"
          sudo git config --system safe.directory "*"
          sudo env CI=true PATH="$PATH" XDG_CACHE_HOME="$HOME/.cache" sh -c "$COMMAND"
          sudo chown -R "$USER" ~/.cache/emporium
        env: {COMMAND: "${{ matrix.command }}"}
  macos:
    runs-on: macos-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: {python-version: "3.15"}
      - run: make demo
      - name: Buy from a store that make up started
        run: |
          make up &
          up=$!
          until .venv/bin/emporium buy 4 --key first-order-on-macos; do
            kill -0 "$up" # fails the step if the store has exited
            sleep 1
          done
          .venv/bin/emporium down
          wait "$up"
          .venv/bin/emporium verify
      - name: Open the buyer's page of make shop
        run: |
          make shop >"$RUNNER_TEMP/shop.log" &
          shop=$!
          until grep -qs Ctrl-C "$RUNNER_TEMP/shop.log"; do
            kill -0 "$shop"
            sleep 1
          done
          curl -fsS "$(sed -n 's/^Buyers: *//p' "$RUNNER_TEMP/shop.log")" | grep "Early bird"
          kill "$shop"
          wait "$shop" || true
      - name: Start the lesson "Fix a store"
        run: |
          . .venv/bin/activate
          cp -r docs/lab_store "$RUNNER_TEMP/my-store"
          cd "$RUNNER_TEMP/my-store"
          emporium check-lab lab.toml | tee verdicts # exits with 1, because the store has bugs
          grep -E 'API +failed' verdicts
          grep -E 'Hits +passed' verdicts
  publish:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test
    runs-on: ubuntu-24.04
    permissions: {contents: write, packages: write, id-token: write}
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - name: Reject a version that is already released
        run: '! gh release view "$GITHUB_REF_NAME"'
        env: {GH_TOKEN: "${{ github.token }}"}
      - uses: actions/setup-python@v7
        with: {python-version: "3.15"}
      - uses: mamba-org/setup-micromamba@v3 # provides Helm
        with: {init-shell: none}
      - run: echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
      - run: make release-files # before anything is published
      - uses: docker/setup-buildx-action@v4
      - uses: sigstore/cosign-installer@v4.1.2
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env: {TOKEN: "${{ github.token }}"}
      - run: docker buildx bake -f images/docker-bake.hcl --push --metadata-file "$RUNNER_TEMP/images.json"
        env:
          REVISION: ${{ github.sha }}
          SOURCE: ${{ github.server_url }}/${{ github.repository }}
      - run: |
          jq -r '.[] | ."image.name" + "@" + ."containerimage.digest"' "$RUNNER_TEMP/images.json" |
            xargs -n 1 cosign sign --yes
      - run: python images/release.py push "$REGISTRY"
      - run: |
          sed -i '/  chart\//d' output/release/SHA256SUMS # the chart is in the registry
          gh release create "$GITHUB_REF_NAME" --verify-tag \
            --notes "\`helm install emporium oci://$REGISTRY/emporium --version ${GITHUB_REF_NAME#v}\`" \
            output/release/{*.whl,*.tar.gz,SHA256SUMS}
        env: {GH_TOKEN: "${{ github.token }}"}
