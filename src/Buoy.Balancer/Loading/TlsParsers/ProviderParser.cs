using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>
/// Parses <c>ssl-provider</c>, <c>ssl-provider-path</c> and <c>ssl-propquery</c>. They take effect at once, because
/// later lines load keys.
/// </summary>
internal sealed class ProviderParser(ParseContext context)
{
    private SourcePlace? _unchecked;

    public void Parse()
    {
        string a = ByteText.ToSystem(context[1]);
        string? error = context.Words.Count != 2 ? "expects one argument." : TlsLibrary.Problem;
        error ??= context.Keyword switch
        {
            "ssl-provider" => TlsProviders.Load(a) ? null : $"OpenSSL cannot load the provider '{context[1]}'.",
            "ssl-propquery" => TlsProviders.Prefer(a) ? null : $"'{context[1]}' is no property query of OpenSSL.",
            _ => TlsProviders.SearchIn(a) ? null : $"OpenSSL does not take the path '{context[1]}'.",
        };
        if (error is not null)
        {
            context.Abort($"'{context.Keyword}' : {error}");
        }

        _unchecked = error is null ? context.Place : null;
    }

    /// <summary>
    /// Checks that OpenSSL can still serve TLS. Called before the next section, because each later use of OpenSSL would
    /// otherwise fail with a misleading message.
    /// </summary>
    public void Check()
    {
        if (_unchecked is { } place && !TlsProviders.CanServeTls())
        {
            context.AbortPlain($"config : parsing [{place}] : these providers and properties leave OpenSSL no "
                + "algorithms for TLS. Add an 'ssl-provider', or correct 'ssl-propquery'.");
        }

        _unchecked = null;
    }
}
