using Buoy.Balancer.Configuration;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading;

/// <summary>
/// The lines of one extension, during one load. Each method is offered the current line, and returns false or null if
/// that is not the extension's.
/// </summary>
internal abstract class ConfigurationExtension
{
    /// <summary>Makes all of them. The top layer sets it, since the loader must not know them.</summary>
    public static Func<LoadingContext, ConfigurationExtension[]> Create { get; set; } = static _ => [];

    /// <summary>What runs with the balancer; nothing if the files do not use the extension.</summary>
    public virtual IEnumerable<IExtension> Parts => [];

    public virtual bool ParseGlobal() => false;

    /// <summary>The parser for the lines of a section that begins here.</summary>
    public virtual Action? BeginSection() => null;

    public virtual bool ParseProxy(RuleSection section) => false;

    public virtual Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name) => null;

    /// <summary>What <c>use-service</c> names.</summary>
    public virtual IExtension? FindService(string name, bool http) => null;

    /// <summary>All files are read. Rules and servers may still be changed.</summary>
    public virtual void Finish(IReadOnlyList<ProxyBuilder> proxies)
    {
    }
}
