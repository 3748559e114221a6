namespace Buoy.Cib;

/// <summary>Booleans as Pacemaker reads them. A text that is neither true nor false gives null.</summary>
public static class CibBoolean
{
    public static bool? Parse(string? text) => text?.ToLowerInvariant() switch
    {
        "true" or "on" or "yes" or "y" or "1" => true,
        "false" or "off" or "no" or "n" or "0" => false,
        _ => null,
    };

    /// <summary>Parses an agent's parameter. The OCF shell functions also accept "ja" and "nein".</summary>
    public static bool? OfParameter(string? text) =>
        text?.ToLowerInvariant() switch { "ja" => true, "nein" => false, _ => Parse(text) };

    public static bool IsTrue(string? text) => Parse(text) == true;

    public static bool IsFalse(string? text) => Parse(text) == false;
}
