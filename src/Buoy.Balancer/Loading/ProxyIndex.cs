using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Loading;

/// <summary>Sections by name. A frontend and a backend may share one; a listen section is both.</summary>
internal sealed class ProxyIndex
{
    private readonly Dictionary<string, ProxyBuilder> _frontends = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ProxyBuilder> _backends = new(StringComparer.Ordinal);

    public ProxyIndex()
    {
    }

    public ProxyIndex(IEnumerable<ProxyBuilder> proxies)
    {
        foreach (var proxy in proxies)
        {
            Add(proxy);
        }
    }

    public ProxyBuilder? Frontend(string name) => _frontends.GetValueOrDefault(name);

    public ProxyBuilder? Backend(string name) => _backends.GetValueOrDefault(name);

    /// <summary>The section of that name that was declared first.</summary>
    public ProxyBuilder? Any(string name) => (Frontend(name), Backend(name)) switch
    {
        (null, var b) => b,
        (var f, null) => f,
        var (f, b) => f.Index < b.Index ? f : b,
    };

    /// <summary>
    /// Returns true if the proxy may handle HTTP. A TCP frontend's HTTP rules apply once a rule or the backend has
    /// changed the mode.
    /// </summary>
    public bool MaySeeHttp(ProxyBuilder proxy)
    {
        var s = proxy.Settings;
        if (s.Mode == ProxyMode.Http || s.Rules.SwitchesMode)
        {
            return true;
        }

        return proxy.HasFrontend
            && (IsHttp(s.DefaultBackend) || s.Rules.Backends.Any(r => r.Format is not null || IsHttp(r.Name)));

        bool IsHttp(string? name) => name is not null && Backend(name)?.Settings.Mode == ProxyMode.Http;
    }

    /// <summary>Adds a section. If several have the same name, the first is kept.</summary>
    public void Add(ProxyBuilder proxy)
    {
        if (proxy.HasFrontend)
        {
            _frontends.TryAdd(proxy.Name, proxy);
        }

        if (proxy.HasBackend)
        {
            _backends.TryAdd(proxy.Name, proxy);
        }
    }
}
