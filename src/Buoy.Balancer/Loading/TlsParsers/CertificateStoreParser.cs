using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>A crt-store section (configuration manual of 3.2, 12.7): certificates, and names for them.</summary>
internal sealed class CertificateStoreParser(LoadingContext context, string name)
{
    private string? _directory = name.Length > 0 ? null : context.CertificateBase;
    private string? _keyDirectory;

    public void Parse()
    {
        string k = context.Keyword;
        if (k is "crt-base" or "key-base")
        {
            if (context[1].Length == 0)
            {
                context.Alert($"'{k}' expects a directory.");
            }
            else if (context.AtMost(1))
            {
                if (k == "crt-base")
                {
                    _directory = context[1];
                }
                else
                {
                    _keyDirectory = context[1];
                }
            }

            return;
        }

        if (k != "load")
        {
            context.Alert($"unknown keyword '{k}' in 'crt-store' section");
            return;
        }

        try
        {
            if (TlsLibrary.Problem is { } missing)
            {
                throw new ConfigurationException(missing);
            }

            var one = new CertificateLoad();
            for (int i = 1; i < context.Words.Count; i += 2)
            {
                if (!one.Take(context[i], context[i + 1]))
                {
                    throw new ConfigurationException(context[i] == "curves"
                        ? "'curves' is not supported yet" : $"unknown parameter '{context[i]}'");
                }
            }

            _ = one.Load(context, name, _directory, _keyDirectory);
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'load' : {e.Message}.");
        }
    }
}
