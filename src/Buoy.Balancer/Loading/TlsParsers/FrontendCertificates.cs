using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>
/// Parses <c>ssl-f-use</c> (configuration manual of 3.2, 4.2), which adds a certificate to all TLS binds of a frontend.
/// These certificates form a crt-list named <c>@FRONTEND</c>.
/// </summary>
internal static class FrontendCertificates
{
    public static void Parse(LoadingContext context, ProxyBuilder proxy)
    {
        try
        {
            if (TlsLibrary.Problem is { } missing)
            {
                throw new ConfigurationException(missing);
            }

            var one = new CertificateLoad();
            var options = new List<(string, string)>();
            for (int i = 1; i < context.Words.Count; i++)
            {
                string o = context[i];
                if (one.Take(o, context[i + 1]))
                {
                    i++;
                    continue;
                }

                if (!BindTlsParser.IsListed(o))
                {
                    throw new ConfigurationException(BindTlsParser.NotListed(o));
                }

                string value = BindTlsParser.TakesValue(o) ? context[++i] : "";
                _ = BindTlsParser.Apply(context, new BindTls(), o, value);
                options.Add((o, value));
            }

            if (context.Certificates.Aliases.TryGetValue(one.File ?? "", out string? name))
            {
                OcspUpdateParser.Note(context, name, one.StatusUpdate);
            }

            name ??= one.Load(context, "", context.CertificateBase, null);
            proxy.Certificates.Add(new NamedCertificates([name], 1)
            {
                Options = options, Place = new SourcePlace("@" + proxy.Name, proxy.Certificates.Count + 1),
            });
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'ssl-f-use' : {e.Message}.");
        }
    }
}
