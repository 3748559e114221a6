namespace Buoy.Linux.Files;

/// <summary>How a caller tells the balancer what to do about a damaged PEM file that it could start with.</summary>
public static class DamagedPemSetting
{
    /// <summary>An environment variable, and its values.</summary>
    public const string Variable = "BUOY_DAMAGED_PEM", Refuse = "refuse", Accept = "accept";

    /// <summary>Is appended to a refusal whose only reason is a damaged PEM file.</summary>
    public const string Advice = "Repair that first. Only a start takes a damaged PEM file, without its damaged part.";
}
