namespace Buoy.Balancer.Configuration;

/// <summary>Servers that are known to judge a connection by the address that it comes from.</summary>
public static class AddressSensitivity
{
    /// <summary>
    /// Why <c>protection=auto</c> leaves a backend out, as in "it sends the PROXY protocol"; null: it does not.
    /// </summary>
    public static string? Of(BalancerConfig config, int backend) => null;
}
