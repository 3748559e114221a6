using System.Text;
using System.Text.Json;
using Buoy.Balancer.Outbound;

namespace Buoy.Balancer.Acme;

/// <summary>What has to be done next for a certificate.</summary>
internal abstract record AcmeStep
{
    /// <summary>Ask the authority; its answer is the next <see cref="AcmeOrder.Reply"/>.</summary>
    public sealed record Ask(string Method, string Url, byte[]? Body) : AcmeStep;

    /// <summary>Let so many seconds pass.</summary>
    public sealed record Wait(int Seconds) : AcmeStep;

    /// <summary>From here on the authority may fetch the answer to a challenge from the host.</summary>
    public sealed record Show(string Token) : AcmeStep;

    /// <summary>The certificate with its chain, in PEM.</summary>
    public sealed record Done(string Chain) : AcmeStep;
}

/// <summary>There will be no certificate; the message says why.</summary>
internal sealed class AcmeException(string message) : Exception(message);

/// <summary>
/// The way to a certificate (RFC 8555, 7.1), without a network: each step says what to do, and finds the answer in
/// <see cref="Reply"/>.
/// <code>
///   directory ─▶ account ─▶ order ─▶ for each host: show the answer, ask for the check, wait ─▶ the request ─▶ done
/// </code>
/// </summary>
/// <param name="section">The authority.</param>
/// <param name="account">Whose certificate it will be.</param>
/// <param name="names">The hosts that it is to be for.</param>
/// <param name="request">The request for it (PKCS #10, DER).</param>
internal sealed class AcmeOrder(
    AcmeConfig section, AcmeKey account, IReadOnlyList<string> names, byte[] request)
{
    /// <summary>Looks at something that is under way, before it is given up.</summary>
    private const int MostLooks = 30;
    private const int UsualWait = 2, LongestWait = 60;

    private JsonElement _directory;
    private string? _address;
    private string _nonce = "";

    /// <summary>The answer to the last question.</summary>
    public HttpAnswer Reply { private get; set; } = new(0, new Dictionary<string, string>(), []);

    private JsonElement Said => AcmeJson.Read(Reply.Body);

    /// <summary>All steps; throws <see cref="AcmeException"/> where they lead nowhere.</summary>
    public IEnumerable<AcmeStep> Steps()
    {
        yield return new AcmeStep.Ask("GET", section.Directory.AbsoluteUri, null);
        Expect("the directory");
        _directory = Said;
        string contact = section.Contact is { } mail ? $",\"contact\":[{AcmeJson.Text($"mailto:{mail}")}]" : "";
        foreach (var step in Post(At("newAccount"), $"{{\"termsOfServiceAgreed\":true{contact}}}", "an account"))
        {
            yield return step;
        }

        _address = Reply.Field("location");
        string hosts = string.Join(',', names.Select(static n => $"{{\"type\":\"dns\",\"value\":{AcmeJson.Text(n)}}}"));
        foreach (var step in Post(At("newOrder"), $"{{\"identifiers\":[{hosts}]}}", "an order"))
        {
            yield return step;
        }

        string order = Reply.Field("location");
        var said = Said;
        foreach (string host in said.Members("authorizations").Select(static a => a.GetString()!).ToList())
        {
            foreach (var step in Prove(host))
            {
                yield return step;
            }
        }

        string csr = $"{{\"csr\":\"{AcmeKey.Encode(request)}\"}}";
        foreach (var step in Post(said.Member("finalize"), csr, "the certificate"))
        {
            yield return step;
        }

        foreach (var step in Await(order, "the certificate"))
        {
            yield return step;
        }

        foreach (var step in Post(Said.Member("certificate"), "", "the certificate"))
        {
            yield return step;
        }

        yield return new AcmeStep.Done(Encoding.ASCII.GetString(Reply.Body));
    }

    /// <summary>Shows the authority that a host is ours (RFC 8555, 7.5 and 8.3).</summary>
    private IEnumerable<AcmeStep> Prove(string authorization)
    {
        foreach (var step in Post(authorization, "", "a host's state"))
        {
            yield return step;
        }

        if (Said.Member("status") == "valid")
        {
            yield break;
        }

        string host = Said.TryGetProperty("identifier", out var name) ? name.Member("value") : authorization;
        var challenge = Said.Members("challenges").FirstOrDefault(static c => c.Member("type") == "http-01");
        if (challenge.Member("token") is not { Length: > 0 } token)
        {
            throw new AcmeException($"{host}: the authority does not offer a check by HTTP (http-01)");
        }

        yield return new AcmeStep.Show(token);
        foreach (var step in Post(challenge.Member("url"), "{}", $"the check of {host}"))
        {
            yield return step;
        }

        foreach (var step in Await(authorization, $"the check of {host}"))
        {
            yield return step;
        }
    }

    /// <summary>Looks at something until it is valid.</summary>
    private IEnumerable<AcmeStep> Await(string url, string what)
    {
        for (int i = 0; i < MostLooks; i++)
        {
            foreach (var step in Post(url, "", what))
            {
                yield return step;
            }

            switch (Said.Member("status"))
            {
                case "valid":
                    yield break;
                case "invalid":
                    throw new AcmeException($"{what}: {Why(Said)}");
            }

            yield return new AcmeStep.Wait(
                int.TryParse(Reply.Field("retry-after"), out int s) ? Math.Clamp(s, 1, LongestWait) : UsualWait);
        }

        throw new AcmeException($"{what}: the authority has not come to an end");
    }

    /// <summary>A signed question. A nonce may have become old: then it is asked once more with a new one.</summary>
    private IEnumerable<AcmeStep> Post(string url, string payload, string what)
    {
        for (int attempt = 0; ; attempt++)
        {
            if (_nonce.Length == 0)
            {
                yield return new AcmeStep.Ask("HEAD", At("newNonce"), null);
                Expect("a nonce");
            }

            byte[] body = account.Sign(url, _nonce, _address, payload);
            _nonce = "";
            yield return new AcmeStep.Ask("POST", url, body);
            _nonce = Reply.Field("replay-nonce");
            if (attempt > 0 || !Said.Member("type").EndsWith(":badNonce", StringComparison.Ordinal))
            {
                Expect(what);
                yield break;
            }
        }
    }

    private string At(string member) => _directory.Member(member) is { Length: > 0 } url ? url
        : throw new AcmeException($"{section.Directory} is no ACME directory: it has no \"{member}\"");

    private void Expect(string what)
    {
        _nonce = Reply.Field("replay-nonce");
        if (Reply.Status is < 200 or > 299)
        {
            throw new AcmeException($"{what}: {Why(Said)} (status {Reply.Status})");
        }
    }

    /// <summary>What is wrong, in the authority's words (RFC 7807).</summary>
    private static string Why(JsonElement said)
    {
        var found = said.TryGetProperty("error", out var own) ? own : said.Members("challenges")
            .Select(static c => c.TryGetProperty("error", out var e) ? e : default)
            .FirstOrDefault(static e => e.ValueKind == JsonValueKind.Object, said);
        return found.Member("detail") is { Length: > 0 } detail ? detail
            : found.Member("type") is { Length: > 0 } type ? type : "refused";
    }
}
