using System.CommandLine;

namespace Buoy.Features.Setup;

/// <summary>The options that <c>buoy init --site</c> and <c>buoy site add</c> have in common.</summary>
/// <param name="condition">What the help of an option begins with.</param>
internal sealed class SiteArguments(string condition)
{
    public Option<string?> Cert { get; } = new("--cert")
    {
        Description = $"{condition}its certificate and chain, in PEM", HelpName = "FILE",
    };

    public Option<string?> Key { get; } = new("--key")
    {
        Description = "with --cert: the key, unless that file has it", HelpName = "FILE",
    };

    public Option<string?> Acme { get; } = new("--acme")
    {
        Description = $"{condition}get the certificate from Let's Encrypt, and agree to its terms", HelpName = "MAIL",
    };

    public Option<string[]> Servers { get; } = new("--server")
    {
        Description = $"{condition}its web servers, which speak plain HTTP", HelpName = "IP:PORT...",
        AllowMultipleArgumentsPerToken = true,
    };

    public Option[] All => [Servers, Cert, Key, Acme];

    public SiteOptions Read(ParseResult parsed, string[] names) =>
        new(names, parsed.GetValue(Servers) ?? [], parsed.GetValue(Cert), parsed.GetValue(Key), parsed.GetValue(Acme));
}
