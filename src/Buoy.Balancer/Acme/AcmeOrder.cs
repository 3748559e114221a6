using System.Text;
using System.Text.Json;

namespace Buoy.Balancer.Acme;

/// <summary>The data that is needed to resume an order.</summary>
/// <param name="Key">The private key of the ordered certificate, in PEM.</param>
internal sealed record PlacedOrder(Uri Url, string Key);

/// <summary>
/// One attempt to get a certificate (RFC 8555, 7.1): account, order, an HTTP-01 challenge for each host, finalization,
/// download. The process before a reload may have done some of these steps, or may still be doing them, so each step
/// depends on the status that the CA reports.
/// </summary>
internal sealed class AcmeOrder(AcmeClient client, AcmeConfig section, AcmeKey account, IReadOnlyList<string> hosts)
{
    private const int MaxPolls = 30;
    private static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(2);

    /// <summary>The order of an earlier attempt, or null if there is none.</summary>
    public PlacedOrder? Earlier { get; init; }

    /// <summary>The ARI identifier of the certificate that is renewed (RFC 9773, 5).</summary>
    public string? Replaces { get; init; }

    /// <summary>The private key to certify, in PEM, or null to create a new one.</summary>
    public string? Key { get; init; }

    /// <summary>Stores a new order.</summary>
    public required Func<PlacedOrder, Task> Placed { get; init; }

    /// <summary>Puts a challenge's token where rules find it.</summary>
    public required Func<string, Task> Publish { get; init; }

    /// <summary>The tokens of the order's challenges, whichever attempt published them.</summary>
    public List<string> Tokens { get; } = [];

    /// <summary>
    /// Returns the certificate with its chain and key, in PEM. Throws <see cref="AcmeException"/> on failure.
    /// </summary>
    public async Task<string> Run()
    {
        const string What = "the certificate";
        client.Account = await Register();
        var (placed, order) = await Resume() ?? await Place();
        foreach (var link in order.Json.Members("authorizations"))
        {
            await Authorize(order.Link(link.ToString(), "an authorization"));
        }

        if (order.State is not ("processing" or "valid"))
        {
            using var key = AcmeKey.Import(placed.Key);
            string csr = AcmeJson.Strings(("csr", AcmeKey.Encode(CertificateOrders.Request(hosts, key))));
            await Advance(order.Link(order.Json.Member("finalize"), "finalize"), csr, placed.Url, What);
        }

        order = await Poll(placed.Url, What);
        var chain = await Post(order.Link(order.Json.Member("certificate"), What), "", What);
        return $"{Encoding.ASCII.GetString(chain.Body)}\n{placed.Key}";
    }

    /// <summary>
    /// Returns the account's URL. External credentials may be single-use, so an existing account is looked up first.
    /// </summary>
    private async Task<string> Register()
    {
        const string What = "an account";
        var url = await client.Resource("newAccount");
        AcmeResponse? response = null;
        if (section.External is not null)
        {
            response = await TryPost(url, """{"onlyReturnExisting":true}""", What);
        }

        response ??= await Post(url, NewAccount(url), What);
        return response.Link(response.Location?.OriginalString, What).OriginalString;
    }

    private string NewAccount(Uri url) => AcmeJson.Object(json =>
    {
        json.WriteBoolean("termsOfServiceAgreed", true);
        if (section.Contact is { } mail)
        {
            json.WriteStartArray("contact");
            json.WriteStringValue($"mailto:{mail}");
            json.WriteEndArray();
        }

        if (section.External is { } external)
        {
            json.WriteJson("externalAccountBinding", account.Bind(external, url.OriginalString));
        }
    });

    /// <summary>
    /// Returns null if there is no earlier order, or if it has failed, has expired or belongs to another account.
    /// </summary>
    private async Task<(PlacedOrder, AcmeResponse)?> Resume()
    {
        if (Earlier is not null && await TryPost(Earlier.Url, "", "an order") is { State: not "invalid" } order)
        {
            return (Earlier, order);
        }

        return null;
    }

    private async Task<(PlacedOrder, AcmeResponse)> Place()
    {
        const string What = "an order";
        var url = await client.Resource("newOrder");
        var directory = await client.Directory();
        string key = Key ?? AcmeKey.Make(section);
        string? profile = Profile(directory);

        // A CA refuses "replaces" for another account's certificate, and for one that an order has replaced already.
        AcmeResponse? order = null;
        if (Replaces is not null && directory.Member("renewalInfo").Length > 0)
        {
            order = await TryPost(url, NewOrder(profile, Replaces), What);
        }

        order ??= await Post(url, NewOrder(profile, replaces: null), What);
        var placed = new PlacedOrder(order.Link(order.Location?.OriginalString, What), key);
        await Placed(placed);
        return (placed, order);
    }

    private string NewOrder(string? profile, string? replaces) => AcmeJson.Object(json =>
    {
        json.WriteStartArray("identifiers");
        foreach (string host in hosts)
        {
            json.WriteRawValue(AcmeJson.Strings(("type", "dns"), ("value", host)));
        }

        json.WriteEndArray();
        if (profile is not null)
        {
            json.WriteString("profile", profile);
        }

        if (replaces is not null)
        {
            json.WriteString("replaces", replaces);
        }
    });

    /// <summary>
    /// Returns the section's profile, or null if it has none. Throws if the CA does not offer it, because a CA without
    /// profiles would ignore the member and issue another kind of certificate.
    /// </summary>
    private string? Profile(JsonElement directory)
    {
        string[] offered = [];
        if (directory.Child("meta").Child("profiles") is { ValueKind: JsonValueKind.Object } profiles)
        {
            offered = [.. profiles.EnumerateObject().Select(static p => p.Name)];
        }

        if (section.Profile is not { } profile)
        {
            return null;
        }

        if (offered.Contains(profile))
        {
            return profile;
        }

        throw new AcmeException(
            $"the CA has no profile '{profile}'; it offers {string.Join(", ", offered.DefaultIfEmpty("none"))}");
    }

    /// <summary>Proves control of one host (RFC 8555, 7.5 and 8.3).</summary>
    private async Task Authorize(Uri url)
    {
        var authorization = await Post(url, "", "a host's state");
        string host = authorization.Json.Child("identifier").Member("value");
        var challenge = authorization.Json.Members("challenges")
            .FirstOrDefault(static c => c.Member("type") == "http-01");
        string token = challenge.Member("token"), what = $"the check of {host}";
        Tokens.Add(token);
        if (authorization.State == "valid")
        {
            return;
        }

        if (token.Length == 0 && hosts.Contains($"*.{host}", StringComparer.OrdinalIgnoreCase))
        {
            throw new AcmeException($"*.{host}: HTTP-01 cannot obtain a wildcard, so list each name in 'domains'");
        }

        if (token.Length == 0 || !token.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '='))
        {
            throw new AcmeException($"{host}: the authority does not offer a check by HTTP (http-01)");
        }

        await Publish(token);
        if (challenge.Member("status") != "processing")
        {
            await Advance(authorization.Link(challenge.Member("url"), "the challenge"), "{}", url, what);
        }

        await Poll(url, what);
    }

    /// <summary>
    /// Starts a validation or the issuance. A refusal is ignored if another process has already started it.
    /// </summary>
    /// <param name="subject">The authorization or order that it changes.</param>
    private async Task Advance(Uri url, string payload, Uri subject, string what)
    {
        try
        {
            await Post(url, payload, what);
        }
        catch (AcmeException e) when (!e.IsTransient)
        {
            var now = (await Post(subject, "", what)).Json;
            if (!now.Members("challenges").Append(now).Any(static p => p.Member("status") is "processing" or "valid"))
            {
                throw;
            }
        }
    }

    /// <summary>Reads an authorization or order until it is valid.</summary>
    private async Task<AcmeResponse> Poll(Uri url, string what)
    {
        for (int i = 0; i < MaxPolls; i++)
        {
            var response = await Post(url, "", what);
            if (response.State is not ("pending" or "ready" or "processing"))
            {
                if (response.State != "valid")
                {
                    throw new AcmeException($"{what}: {response.Problem()}");
                }

                return response;
            }

            await client.Wait(response.RetryAfter ?? UsualWait, what);
        }

        throw new AcmeException($"{what}: the authority has not come to an end") { IsTransient = true };
    }

    private Task<AcmeResponse> Post(Uri url, string payload, string what) => client.Post(account, url, payload, what);

    /// <summary>Returns null if the CA refuses the request.</summary>
    private async Task<AcmeResponse?> TryPost(Uri url, string payload, string what)
    {
        try
        {
            return await Post(url, payload, what);
        }
        catch (AcmeException e) when (!e.IsTransient)
        {
            return null;
        }
    }
}
