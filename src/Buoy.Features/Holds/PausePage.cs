namespace Buoy.Features.Holds;

/// <summary>What the clients of a paused site see without <c>--page</c>.</summary>
internal static class PausePage
{
    public static byte[] Usual { get; } =
    [
        .. """
        <!doctype html>
        <html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
        <title>Back soon</title>
        <body style="font-family: sans-serif; text-align: center; margin: 20vh 1em">
        <h1>Back soon</h1>
        <p>This site is closed for planned work. Please try again later.</p>

        """u8,
    ];
}
