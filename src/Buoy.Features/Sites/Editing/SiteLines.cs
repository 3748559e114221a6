using Buoy.Features.Setup;

namespace Buoy.Features.Sites.Editing;

/// <summary>
/// The lines that a further site has in a frontend. <c>buoy site remove</c> knows them again by their words. The
/// backend is named after the site's first name.
/// </summary>
internal sealed record SiteLines(IReadOnlyList<string> Names)
{
    public string Backend => Names[0];

    public string Route => $"use_backend {Backend} if {Host}";

    public string Redirect => $"http-request redirect scheme https code 301 if !{{ ssl_fc }} {Host}";

    private string Host => $"{{ req.hdr(host),host_only -i {string.Join(' ', Names)} }}";

    /// <summary>It is for these names only, because certbot may answer the challenges for others.</summary>
    public string Challenge(string map) =>
        $"{WebSite.ChallengeResponse(map)} if {{ path_beg {WebSite.ChallengePath} }} {Host}";

    /// <param name="configuration">The balancer's first file.</param>
    public string CertificateFile(string configuration) =>
        Path.Combine(Path.GetDirectoryName(configuration)!, $"{Backend}.pem");

    public string Certificate(string file, string? acme) => acme is null
        ? $"ssl-f-use crt {file}"
        : $"ssl-f-use crt {file} acme {acme} domains {string.Join(',', Names)}";

    /// <summary>Whether the line is the site's <see cref="Redirect"/> or <see cref="Challenge"/>.</summary>
    public bool IsOwnRule(ConfigLine line)
    {
        string words = string.Join(' ', line.Words);
        return words == Redirect || words.EndsWith($"{WebSite.ChallengePath} }} {Host}", StringComparison.Ordinal);
    }
}
