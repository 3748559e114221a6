using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary>A healthcheck section (configuration manual of 3.4, 12.9): a check that servers choose by name.</summary>
internal sealed class HealthCheckParser(LoadingContext context)
{
    private readonly ProxySettings _settings = new();

    /// <summary>The check type, as set by the section's <c>type</c> line or its first rule.</summary>
    private string? _type;

    /// <summary>Begins a section, and returns the parser of its lines.</summary>
    public Action Begin(string name)
    {
        if (name.Length == 0)
        {
            context.Alert("missing name for healthcheck section.");
        }
        else if (context.AtMost(1) && !context.HealthChecks.TryAdd(name, _settings))
        {
            context.Alert($"healthcheck section '{name}' already exists.");
        }

        return Parse;
    }

    /// <summary>
    /// Links each server of a proxy to the healthcheck section that it names. Called after the last section.
    /// </summary>
    public static void Finish(LoadingContext context, ProxyBuilder proxy)
    {
        for (int i = 0; i < proxy.Servers.Count; i++)
        {
            var server = proxy.Servers[i];
            try
            {
                proxy.Servers[i] = WithSection(server, context.HealthChecks);
            }
            catch (ConfigurationException e)
            {
                context.Add(Severity.Alert,
                    $"config : [{server.Place}] : 'server {proxy.Name}/{server.Name}' : {e.Message}");
            }
        }
    }

    /// <summary>Throws <see cref="ConfigurationException"/> if the server names an unknown section.</summary>
    public static ServerConfig WithSection(ServerConfig server, Dictionary<string, ICheckedSection> sections)
    {
        if (server.HealthCheckName is not { } name)
        {
            return server;
        }

        if (!sections.TryGetValue(name, out var section))
        {
            throw new ConfigurationException($"unable to find healthcheck section '{name}'.");
        }

        bool hasType = section.Check != CheckKind.Tcp || section.TcpCheckOption;
        if (!hasType)
        {
            throw new ConfigurationException($"healthcheck section '{name}' needs a 'type' line.");
        }

        return server with { HealthCheck = section };
    }

    private void Parse()
    {
        string keyword = context.Keyword;
        string? type = keyword switch
        {
            "type" => context[1], "http-check" => "httpchk", "tcp-check" => "tcp-check", _ => null,
        };
        _type ??= type;
        if (type is null || context.Negated)
        {
            context.Alert($"unknown keyword '{keyword}' in 'healthcheck' section; expected 'type', 'http-check' or "
                + "'tcp-check'.");
        }
        else if (!CheckOptionParser.Knows(type) || type == "external-check")
        {
            context.Alert("'type' expects 'tcp-check', 'httpchk', 'ssl-hello-chk', 'smtpchk', 'pgsql-check', "
                + $"'redis-check', 'mysql-check', 'ldap-check' or 'spop-check' but got '{type}'.");
        }
        else if (type != _type)
        {
            context.Alert($"this line is for the type '{type}', but an earlier one of the section is for '{_type}'.");
        }
        else if (keyword == "type")
        {
            new CheckOptionParser(context, _settings).Option(type);
        }
        else
        {
            CheckRuleParser.Parse(context, _settings, proxy: "");
        }
    }
}
